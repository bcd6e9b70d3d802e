# shellcheck shell=bash
# Sourced by the scripts in this directory: prepares Testcontainers, and builds with the given Maven arguments.
. .ci/lib.sh
for tool in mvn java; do
    command -v "$tool" >/dev/null || { echo "$0 needs $tool on the path (Java 17 or later, Maven 3.8)" >&2; exit 2; }
done

# In a container with an engine of its own, Testcontainers would look for the engine at the gateway.
[ ! -e /.dockerenv ] || export TESTCONTAINERS_HOST_OVERRIDE="${TESTCONTAINERS_HOST_OVERRIDE:-localhost}"
# The run removes its own containers, and Ryuk's image is not available everywhere.
export TESTCONTAINERS_RYUK_DISABLED="${TESTCONTAINERS_RYUK_DISABLED:-true}"

rm -rf dev/bench/target/lib # Maven does not remove old versions
mvn -q -B "$@" -am -Dmaven.test.skip=true package
