# Summarizes the XML reports of Surefire and Failsafe. Sourced by bin/test, which runs in the repository root.

# shellcheck disable=SC2016 # an awk function
report_attribute='
  function attribute(name,    start, rest) {
    start = index($0, " " name "=\"")
    if (!start) return ""
    rest = substr($0, start + length(name) + 3)
    return substr(rest, 1, index(rest "\"", "\"") - 1)
  }
'

report_files() {
  find . -path ./.git -prune -o \
    \( -path '*/target/surefire-reports/TEST-*.xml' -o -path '*/target/failsafe-reports/TEST-*.xml' \) -type f -print
}

# remove_reports: deletes the reports of earlier runs, so that only this run is counted.
remove_reports() {
  find . -path ./.git -prune -o \
    \( -path '*/target/surefire-reports/*' -o -path '*/target/failsafe-reports/*' \) -type f -exec rm -f {} +
}

# summarise_reports: sets report_passed, report_failed and report_skipped to numbers, and report_failures and report_skips to one
# line for each test that failed or was skipped, with the reason where there is one.
# shellcheck disable=SC2034 # the caller reads them
summarise_reports() {
  report_passed=0 report_failed=0 report_skipped=0 report_failures='' report_skips=''
  local files=() file summary line
  while IFS= read -r file; do
    files+=("$file")
  done < <(report_files | sort)
  [ ${#files[@]} -gt 0 ] || return 0
  summary="$(awk "$report_attribute"'
    # Each of these tags starts a line, and only message text spans several lines.
    function plain(text) {
      gsub(/&quot;/, "\"", text); gsub(/&apos;/, "\047", text); gsub(/&lt;/, "<", text); gsub(/&gt;/, ">", text)
      gsub(/&#10;/, " ", text); gsub(/&amp;/, "\\&", text)
      return text
    }
    # Surefire gives the reason as an attribute or, for a failed assumption, as the first line of the text.
    function reason(    text) {
      text = attribute("message")
      if (text == "" && match($0, /<!\[CDATA\[/)) {
        text = substr($0, RSTART + RLENGTH)
        sub(/^[A-Za-z0-9_.$]+: /, "", text)
        sub(/^Assumption failed: /, "", text)
      }
      return substr(plain(text), 1, 900)
    }
    /^ *<testsuite / {
      tests += attribute("tests"); skipped += attribute("skipped"); failed += attribute("failures") + attribute("errors")
    }
    /^ *<testcase / { test = attribute("classname") "." attribute("name"); counted = 0 }
    /^ *<(failure|error)[ >\/]/ && !counted { print "F - " plain(test) ": " reason(); counted = 1 }
    /^ *<skipped[ >\/]/ { print "S - " plain(test) ": " reason() }
    END { print "N " tests - skipped - failed " " failed + 0 " " skipped + 0 }
  ' "${files[@]}")"
  while IFS= read -r line; do
    case "$line" in
      'N '*) read -r report_passed report_failed report_skipped <<<"${line#N }" ;;
      'F '*) report_failures+="${report_failures:+$'\n'}${line#F }" ;;
      'S '*) report_skips+="${report_skips:+$'\n'}${line#S }" ;;
    esac
  done <<<"$summary"
}

# class_results: prints "MODULE PLUGIN CLASS SECONDS PASSED FAILED SKIPPED" for each report.
class_results() {
  report_files | sort | tr '\n' '\0' | xargs -0 grep -a '^ *<testsuite ' /dev/null | awk "$report_attribute"'
    {
      seconds = attribute("time"); gsub(/,/, "", seconds)
      failed = attribute("failures") + attribute("errors"); skipped = attribute("skipped") + 0
      print substr($0, 3, index($0, "/target/") - 3), (index($0, "/failsafe-reports/") ? "failsafe" : "surefire"), attribute("name"),
        seconds, attribute("tests") - failed - skipped, failed, skipped
    }
  '
}

module_results() {
  class_results | awk '
    { passed[$1] += $5; failed[$1] += $6; skipped[$1] += $7 }
    END { for (m in passed) printf "%-4s  %-24s %5d passed, %d failed, %d skipped\n", failed[m] ? "FAIL" : "ok", m, passed[m], failed[m], skipped[m] }
  ' | sort -b -k2,2
}

# slowest_classes N: prints the N test classes that took longest, with their seconds.
slowest_classes() {
  class_results | LC_ALL=C awk '
    # A class with tagged and untagged tests has two reports.
    { seconds[$3] += $4 }
    END { for (class in seconds) printf "%7.1f s  %s\n", seconds[class], class }
  ' | LC_ALL=C sort -rn | sed -n "1,$1p"
}

# skips_by_reason: shortens the lines of report_skips on standard input to one for each reason.
skips_by_reason() {
  awk '
    { at = index($0, ": "); reason = substr($0, at); if (!count[reason]++) first[reason] = substr($0, 1, at - 1) }
    END { for (reason in count) print first[reason] (count[reason] > 1 ? " and " (count[reason] - 1) " more" : "") reason }
  ' | sort
}
