# Derives the plan of a run from .ci/parts (the first file) and the test sources, which follow.
#   -v only="A B"  the parts and provider modules to run; empty: all
# Prints these lines:
#   run MODULE CLASS QUALIFIED_NAME  a test class that is selected
#   omit MODULE CLASS                a test class that is not
#   full MODULE CLASS[.METHOD]       a class or method that is tagged full; CLASS is * for a method of a base class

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

FNR == 1 {
  module = FILENAME; sub(/\/src\/test\/.*/, "", module); sub(/.*\//, "", module)
  qualified = FILENAME; sub(/.*\/src\/test\/java\//, "", qualified); sub(/[.]java$/, "", qualified); gsub(/\//, ".", qualified)
  class = qualified; sub(/.*[.]/, "", class)
  tagged = in_tagged_class = 0
  if (class !~ /(Test|IT)$/) class = "*"
  else if ((part_of(module "/" class) in selected) || (module in selected) || only == "") print "run", module, class, qualified
  else print "omit", module, class
}

# The formatter puts each annotation on its own line, and indents members by four spaces.
/^ *@Tag\("full"\)/ { tagged = 1 }
tagged && /^([a-z]+ )*class / { if (class != "*" && !/abstract /) print "full", module, class; tagged = 0 }
tagged && /^    ([a-z]+ )*class / { in_tagged_class = 1; tagged = 0 }
/^    }/ { in_tagged_class = 0 }
(tagged || in_tagged_class) && match($0, /void [A-Za-z0-9_]+\(/) {
  print "full", module, class "." substr($0, RSTART + 5, RLENGTH - 6)
  tagged = 0
}
