# Sums the test reports and compares them with .ci/expected-tests. Needs common.awk. The files are the plan,
# expected-tests and the reports.
#   -v maven=STATUS     how Maven ended
#   -v red=1            an earlier check has failed
#   -v injects=1        all faults can be injected here, so that the ceilings count
#   -v counts=FILE      where to write a copy of expected-tests with the numbers of this run
# Prints one line per problem, then "N passed, N failed, N skipped"; exits with 1 if there was a problem.

FILENAME == ARGV[2] {
  source[++source_lines] = $0
  sub(/#.*/, "")
  if (NF == 0) next
  if (NF < 3 || NF > 4 || $3 !~ /^[1-9][0-9]*$/ || (NF == 4 && $4 !~ /^[0-9]+$/)) {
    wrong(FILENAME ": line " FNR " is not \"module class minimum [ceiling]\"")
    next
  }
  expected[$1] = 1
  if (!is_due($1, $2) || ($2 == "*" && ($1 in partial))) next
  expectation_at[FNR] = ++lines
  module[lines] = $1; class[lines] = $2; minimum[lines] = $3; ceiling[lines] = $4
  next
}

# A report's header: one <testsuite> a file.
/<testsuite / && !(FILENAME in header) {
  header[FILENAME] = 1
  where = reporting_module()
  ran = attribute("tests") - attribute("skipped")
  bad = attribute("failures") + attribute("errors")
  failed[where] += bad
  all_failed += bad; all_passed += ran - bad; all_skipped += attribute("skipped")
  name = attribute("name")
  simple = name; sub(/[$].*/, "", simple); sub(/.*[.]/, "", simple)
  reported[where, simple] = 1
  for (i = 1; i <= lines; i++) if (module[i] == where && belongs(name, class[i])) { reports[i]++; count[i] += ran }
}

# A TCK check that was skipped because it could not inject or observe its fault.
/<skipped/ && /(NO_HOOK|NOT_INJECTABLE): / {
  for (i = 1; i <= lines; i++) if (module[i] == where && belongs(name, class[i])) untried[i]++
}

/<testcase / { test = attribute("classname") "." attribute("name") }
/<(failure|error)[ >]/ { why[++failures] = test ": " plain(attribute("message")) }

# Decodes an XML attribute value.
function plain(text) {
  gsub(/&#10;/, "\n    ", text)
  gsub(/&#9;/, " ", text)
  gsub(/&quot;/, "\"", text)
  gsub(/&apos;/, "'", text)
  gsub(/&lt;/, "<", text)
  gsub(/&gt;/, ">", text)
  gsub(/&amp;/, "\\&", text)
  return length(text) > 3000 ? substr(text, 1, 3000) " ..." : text
}

# Is the class the expected one, with or without its package, or nested in it?
function belongs(name, wanted) {
  if (wanted == "*") return 1
  sub(/[$].*/, "", name)
  return name == wanted || (length(name) > length(wanted) && substr(name, length(name) - length(wanted)) == "." wanted)
}

function write_counts(    i, at) {
  for (i = 1; i <= source_lines; i++) {
    at = expectation_at[i]
    if (!at) print source[i] >counts
    else printf "%-21s %-26s %d%s\n", module[at], class[at], count[at], (ceiling[at] == "" ? "" : " " untried[at] + 0) >counts
  }
}

END {
  for (i = 3; i < ARGC; i++) if (!(ARGV[i] in header)) wrong(ARGV[i] " is not a complete report")
  for (where in failed) if (failed[where]) wrong(where ": " failed[where] " failed")
  for (i = 1; i <= failures; i++) wrong(why[i])
  for (i = 1; i <= lines; i++) {
    of = class[i] == "*" ? "" : " of " class[i]
    if (!reports[i]) wrong(module[i] ": no test" of " ran (no report), expected at least " minimum[i])
    else if (count[i] < minimum[i]) wrong(module[i] ": only " count[i] + 0 " tests" of " ran, expected at least " minimum[i])
    if (injects && ceiling[i] != "" && untried[i] > ceiling[i]) wrong(module[i] ": " untried[i] " checks" of " were skipped for lack of a hook or an injectable fault; the limit is " ceiling[i] "")
  }
  for (where in running) if (where ~ /^provider-/ && !(where in expected)) wrong(where ": no line in " ARGV[2])
  if (full) for (key in tagged) {
    split(key, field, SUBSEP); sub(/[.].*/, "", field[2])
    key = field[1] SUBSEP field[2]
    if ((key in planned) && !(key in reported)) { reported[key] = 1; wrong(field[1] ": " field[2] " has tests that are tagged full, but no report") }
  }
  if (counts != "") write_counts()
  if (maven) wrong("Maven ended with status " maven ", see above")
  printf "%d passed, %d failed, %d skipped\n", all_passed, all_failed, all_skipped
  exit red
}
