# Derives the plan of a run from these files: .ci/parts, .ci/servers and the test sources.
#   -v only="A B"  the parts and provider modules to run; empty: all
#   -v tiers="A B" the tiers to run
# Prints these lines:
#   run MODULE CLASS FULL_NAME PART  a test class that is selected
#   build DIRECTORY                  a module that has such a class
#   omit MODULE CLASS                a test class that is not
#   full MODULE CLASS                a selected class that has tests with the tag full
#   slow|lint MODULE CLASS           a selected class with that tag, if the run includes such tests
#   server RECIPE IMAGE MODULE...    an image that the run uses, and the modules that require it

BEGIN {
  split(only, names, " ")
  for (i in names) selected[names[i]] = 1
}

function part_of(test,    i) {
  for (i = 1; i <= parts; i++) if (test ~ pattern[i]) return part[i]
  print "No line of " ARGV[1] " matches " test | "cat >&2"
  exit 1
}

FILENAME == ARGV[1] {
  if (NF == 2 && !/^#/) { part[++parts] = $1; pattern[parts] = $2 }
  next
}

FILENAME == ARGV[2] {
  if (!/^#/) servers[++images] = $0
  next
}

FNR == 1 {
  directory = FILENAME; sub(/\/src\/test\/.*/, "", directory); sub(/^[.]\//, "", directory)
  module = directory; sub(/.*\//, "", module)
  qualified = FILENAME; sub(/.*\/src\/test\/java\//, "", qualified); sub(/[.]java$/, "", qualified); gsub(/\//, ".", qualified)
  class = qualified; sub(/.*[.]/, "", class)
  runs = tagged = 0
  if (class !~ /(Test|IT)$/) next
  runs = (part_of(module "/" class) in selected) || (module ~ /^provider-/ && module in selected) || only == ""
  if (runs && class ~ /IT$/) running[module] = 1
  if (runs && !built[directory]++) print "build", directory
  if (runs) print "run", module, class, qualified, part_of(module "/" class)
  else print "omit", module, class
}

/^ *@Tag\("full"\)/ { tagged = 1 }
/^@Tag\("(slow|lint)"\)/ && runs && tiers ~ /smoke regression|full/ { print (/slow/ ? "slow" : "lint"), module, class }
/^(public )?abstract class / { runs = 0 }
/^}/ && runs && tagged { print "full", module, class }

END {
  for (i = 1; i <= images; i++) {
    $0 = servers[i]
    users = ""
    for (module in running) if (module ~ $3 || (tiers != "smoke" && module ~ $4) || (tiers == "full" && module ~ $5)) users = users " " module
    if (users != "") print "server", $1, $2 ($6 == "optional" ? "" : users)
  }
}
