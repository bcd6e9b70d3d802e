# shellcheck shell=bash
# Shared by ./verify, ./holdfast and the build scripts, which source it. Limited to bash 3.2 for macOS, except in
# functions that run only on Linux.

# `su` and bare CI runners omit these from the environment.
export PATH="$PATH:/usr/local/sbin:/usr/sbin:/sbin" LANG="${LANG:-C.UTF-8}"

say() { printf '%s\n' "$*" >&2; }
die() { say "$*"; exit 1; }
has() { command -v "$1" >/dev/null 2>&1; }

# limit SECONDS COMMAND...: bounds a command that may hang, where the system has timeout(1).
limit() {
  if has timeout; then timeout -k 2 "$@"; else shift; "$@"; fi
}

# --- what is missing ---------------------------------------------------------------------------------------

missing='' packages=''
# need WHAT PACKAGE...: records that WHAT is missing, and which Debian packages provide it.
need() {
  missing="${missing:+$missing, }$1"; shift
  packages="$packages $*"
}

can_install() { [ "$(id -u)" = 0 ] && has apt-get; }

# Installs the packages that `need` recorded, or exits and names the missing tools.
install_needed() {
  [ -n "$missing" ] || return 0
  can_install || die "Missing: $missing; as root on Debian or Ubuntu, this command installs what is missing itself."
  # shellcheck disable=SC2086 # a list of words
  install_packages $packages
  missing='' packages=''
}

install_packages() {
  local log package chosen=''
  log=$(mktemp)
  say "installing $* …"
  if ! apt-get update >"$log" 2>&1; then cat "$log" >&2; die "apt-get update failed."; fi
  for package; do chosen="$chosen $(package_here "$package")"; done
  # shellcheck disable=SC2086 # a list of words
  DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends \
    -o Acquire::Retries=3 -o DPkg::Lock::Timeout=300 $chosen >"$log" 2>&1 </dev/null ||
    { tail -n 40 "$log" >&2; die "Installing$chosen failed."; }
  rm -f "$log"
}

# Maps a Debian 12 package name to its name in this distribution.
package_here() {
  case $1 in
    openjdk-17-jdk-headless) if has_package "$1"; then echo "$1"; else echo default-jdk-headless; fi ;;
    docker.io) if has_package docker-cli; then echo "$1 docker-cli"; else echo "$1"; fi ;; # a separate package since Debian 13
    *) echo "$1" ;;
  esac
}
has_package() { apt-cache show "$1" >/dev/null 2>&1; }

# Prints those of the given Debian packages that are not installed.
not_installed() {
  local package
  for package; do
    dpkg-query -W -f '${db:Status-Status}' "$package" 2>/dev/null | grep -qx installed || printf '%s\n' "$package"
  done
}

# --- JDK and Maven -----------------------------------------------------------------------------------------

# Exports JAVA_HOME of a JDK 17 or newer: the one it names, the PATH's, or one of the distribution's. Debian's
# maven brings a JRE, which may be another Java than the JDK and is what mvn takes without JAVA_HOME.
use_jdk() {
  local home
  for home in "${JAVA_HOME:-}" "$(java_home_on_path)" /usr/lib/jvm/*; do
    if [ -n "$home" ] && [ "$(jdk_version "$home")" -ge 17 ]; then export JAVA_HOME="$home"; return 0; fi
  done
  return 1
}

java_home_on_path() {
  if has java; then java -XshowSettings:properties -version 2>&1 | tr -d '\r' | sed -n 's/^ *java\.home = //p'; fi
}

# The feature version of the JDK at a directory; 0 where there is no compiler.
jdk_version() {
  local version=''
  [ ! -x "$1/bin/javac" ] || version=$("$1/bin/javac" -version 2>&1 | sed -n 's/^javac \([0-9]*\).*/\1/p')
  printf '%s\n' "${version:-0}"
}

need_build_tools() {
  use_jdk || need 'a JDK 17 or newer' openjdk-17-jdk-headless ca-certificates
  maven_will_do || need 'Maven 3.8 or newer' maven ca-certificates
}

maven_will_do() { has mvn && ! mvn -v 2>/dev/null | grep -qE 'Apache Maven ([12]|3\.[0-7])\.'; }

# Checks the versions after installation, because some distributions ship older ones.
require_build_tools() {
  use_jdk || die 'There is still no JDK 17 or newer.'
  maven_will_do || die 'There is still no Maven 3.8 or newer.'
}

# class_path ENTRY...: joins directories and jars. In Git Bash, Java needs Windows paths and semicolons.
class_path() {
  local IFS=:
  if has cygpath; then cygpath --path --windows "$*"; else printf '%s\n' "$*"; fi
}

# Reads Maven's output, and prints one line when the build of a module starts.
show_progress() {
  local line start='^\[INFO\] Building (.+) [^ ]+ +(\[[0-9]+/[0-9]+\])'
  while IFS= read -r line; do
    if [[ $line =~ $start ]]; then echo "  ${BASH_REMATCH[2]} ${BASH_REMATCH[1]} (at $SECONDS s)"; fi
  done
}

# Prints the version of the sources in the current directory.
project_version() { sed -n 's|^  <version>\(.*\)</version>$|\1|p' pom.xml; }

# deploy_as SOURCES VERSION ID::URL [MAVEN OPTION...]: sets the version in a copy of the sources, and deploys the
# published modules with their sources and Javadoc. Nothing is uploaded unless all of them build.
deploy_as() (
  cd "$1" || exit
  version=$2 repository=$3
  shift 3
  find . -name pom.xml -exec sed -i.orig "s|<version>$(project_version)</version>|<version>$version</version>|" {} + || exit
  mvn -B deploy -Prelease -pl '!dev/bench,!dev/compatibility,!examples,!integrations/spring-boot-sample' -Dmaven.test.skip \
    -Dmaven.install.skip -DdeployAtEnd "-DaltDeploymentRepository=$repository" "$@"
)

# Puts Gradle 8 or newer on the PATH. If there is none, installs conda-forge's build into the user's cache, because
# Debian's is too old.
provide_gradle() {
  local release=9.3.1 home
  if has gradle && gradle --version 2>/dev/null | grep -E '^Gradle ([89]|[1-9][0-9])\.' >/dev/null; then return; fi
  home=${XDG_CACHE_HOME:-$HOME/.cache}/holdfast/gradle-$release
  if [ ! -x "$home/bin/gradle" ]; then
    has micromamba || die 'Missing: Gradle 8 or newer. Put it on the PATH, or install micromamba, with which this' \
      'command installs Gradle itself.'
    say "installing Gradle $release …"
    micromamba create -q -y -p "$home" --override-channels -c conda-forge --no-deps "gradle=$release" >&2 </dev/null ||
      { rm -rf "$home"; die 'Installing Gradle failed. Put Gradle 8 or newer on the PATH.'; }
  fi
  export PATH="$home/bin:$PATH"
}

# --- Docker ------------------------------------------------------------------------------------------------

engine_label=dev.holdfast.engine
# shellcheck disable=SC2034 # for the scripts that source this file
stand_in=holdfast-stand-in # the prefix under which StandInImages in test-docker finds a stand-in

engine_answers() { has docker && limit 20 docker version >/dev/null 2>&1; }

# Is the engine a process of this machine (or container) rather than one behind a mounted or remote socket?
engine_is_local() { [ -z "${DOCKER_HOST:-}" ] && grep -qsx dockerd /proc/[0-9]*/comm; }

# Succeeds if start_engine started the running engine.
engine_is_ours() { docker info -f '{{join .Labels "\n"}}' 2>/dev/null | grep -qx "$engine_label=verify"; }

# Starts the engine and leaves it running: the next run finds it, and the images in it, at once. It keeps none
# of the caller's file descriptors, so nothing waits for it to end. Prints the reason and fails if it does not start.
start_engine() {
  local log=/var/log/dockerd.log mounted_root=()
  if [ -d /run/systemd/system ]; then
    systemctl start docker && wait_for_engine && return
    say 'The docker service does not start.'
    return 1
  fi
  if [ "$(cat "/proc/$(cat /var/run/docker.pid 2>/dev/null)/comm" 2>/dev/null)" = dockerd ]; then
    wait_for_engine && return
    say 'A Docker engine runs here but does not answer.'
    return 1
  fi
  # A killed engine leaves these files, and they block the next start if their PIDs have been reused.
  rm -f /var/run/docker.pid /var/run/docker/containerd/containerd.pid
  # In a plain chroot the root is no mount point, and the engine needs one.
  # shellcheck disable=SC2016 # for the inner shell
  mountpoint -q / || mounted_root=(unshare --mount --propagation unchanged \
    sh -c 'mount --rbind / /mnt && mount --make-rprivate /mnt && exec chroot /mnt "$@"' sh)
  # --ip: ports are published on loopback alone; with both families, 20.10 may give one port two numbers.
  setsid "${mounted_root[@]}" dockerd --ip 127.0.0.1 --label "$engine_label=verify" >"$log" 2>&1 </dev/null &
  wait_for_engine $! && return
  tail -n 20 "$log" >&2
  say "The Docker engine does not start; its log is $log."
  return 1
}

wait_for_engine() { # [PID of the engine]
  local end=$((SECONDS + 30))
  until engine_answers; do
    [ $SECONDS -lt $end ] && kill -0 "${1:-$$}" 2>/dev/null || return 1
    sleep 0.2
  done
}
