# Simulates Maven: writes a report for each test class that is not excluded. A class fails if its source says "fails".
case $* in *-v) exit ;; esac
echo "mvn $*" >>calls
echo "ryuk disabled: ${TESTCONTAINERS_RYUK_DISABLED:-false}" >>calls
# The reports must be newer than the plan, also where timestamps are coarse.
later=$(($(date +%Y) + 2))01010000
for source in */src/test/java/*.java; do
  class=$(basename "$source" .java)
  reports=${source%%/*}/target/smoke-reports
  case $* in *-Dfailsafe.excludes=*"$class"*) continue ;; esac
  if grep -q 'writes no report' "$source"; then continue; fi
  mkdir -p "$reports"
  echo "<testsuite name=\"$class\" tests=\"2\" failures=\"$(grep -c fails "$source")\">" >"$reports/TEST-$class.xml"
  if [ -e "$class.xml" ]; then cat "$class.xml" >>"$reports/TEST-$class.xml"; fi
  if [ -e "$class.json" ]; then cp "$class.json" "$reports" && touch -t $later "$reports/$class.json"; fi
done
