# Shared by cases.awk and report.awk. The first file is the output of plan.awk.
#   -v full=full  the run includes the tests that are tagged full

function wrong(sentence) {
  print "FAILED: " sentence
  red = 1
}

function attribute(name,    value) {
  if (!match($0, " " name "=\"[^\"]*\"")) return ""
  value = substr($0, RSTART + 1, RLENGTH - 2)
  return substr(value, index(value, "\"") + 1)
}

# The name of the module whose report is being read.
function reporting_module(    name) {
  name = FILENAME
  sub(/\/target\/.*/, "", name); sub(/.*\//, "", name)
  return name
}

# Must this run execute the test, given as CLASS or CLASS.METHOD? A class that does not exist is due, and so is missed.
function is_due(module, test,    class, method) {
  class = method = test
  sub(/[.].*/, "", class); sub(/^[^.]*/, "", method)
  if (!(module in running) || ((module, class) in omitted)) return 0
  return full || !(((module, class) in tagged) || ((module, test) in tagged) || ((module, "*" method) in tagged))
}

FILENAME == ARGV[1] {
  if ($1 == "run") { running[$2] = 1; planned[$2, $3] = 1 }
  if ($1 == "omit") { partial[$2] = 1; omitted[$2, $3] = 1 }
  if ($1 == "full") tagged[$2, $3] = 1
  next
}
