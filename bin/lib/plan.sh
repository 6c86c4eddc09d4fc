# Selects tests by the tiers in .ci/durations, and collects new durations for .ci/plan (docs/testing.md#time-budgets). Sourced by
# bin/test and .ci/run, which run in the repository root.

# planned TIERS KINDS: prints the names of the jobs whose tier and kind match these regular expressions.
planned() {
  awk -v tiers="^($1)\$" -v kinds="^($2)\$" '$1 ~ tiers && $3 ~ kinds { print $5 }' .ci/durations
}

planned_shares() {
  awk '$1 ~ /^[0-9]+$/ { print $1 }' .ci/durations | sort -nu
}

# classes_matching REGEX: prints the test classes whose source matches. The users of a matching helper are unknown, so it selects all.
classes_matching() {
  local files sources=(. -name target -prune -o -path '*/src/test/java/*')
  files="$(find "${sources[@]}" -name '*.java' -exec grep -lE "$1" {} +)" || :
  [ -n "$files" ] || return 0
  ! grep -qv 'Test\.java$' <<<"$files" || files="$(find "${sources[@]}" -name '*Test.java' -print)"
  sed 's|.*/src/test/java/||; s|\.java$||; s|/|.|g' <<<"$files"
}

scaled_classes() {
  classes_matching 'TestScale|@Property'
}

# unit_classes_of SHARE: the core also runs the scaled classes that have no record at full size, so that a new class is never omitted.
unit_classes_of() {
  planned "$1" 'unit|full'
  [ "$1" != core ] || comm -23 <(scaled_classes | sort) <(planned '.*' full | sort)
}

# class_patterns: turns the class names on standard input into a list for Surefire.
class_patterns() {
  sed 's|\.|/|g; s|$|.java|' | paste -s -d, -
}

# measure_step NAME COMMAND…: runs the command, and notes its duration if it succeeds.
measure_step() {
  local began=$SECONDS
  "${@:2}" && echo "none $((SECONDS - began)) step . $1" >>target/durations
}

# measure_classes SCALE TAGGED_KIND: notes the durations of the passed classes among the lines of class_results on standard input.
measure_classes() {
  awk -v scale="$1" -v tagged="$2" -v scaled=" $(scaled_classes | tr '\n' ' ')" '
    { kind = $2 == "failsafe" ? tagged : !index(scaled, " " $3 " ") || scale == "0.1" ? "unit" : scale == "1" ? "full" : "" }
    kind != "" && $5 + $7 > 0 && $6 == 0 { print "none", $4, kind, $1, $3 }
  ' >>target/durations
}
