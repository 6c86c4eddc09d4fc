# The results of the parts of CI and of the release checks on this host. Sourced by .ci/run, .ci/release and .ci/plan, after
# bin/lib/plan.sh.
#
# They are outside the checkout, so that a run in a fresh clone knows them. Each line is "COMMIT PART RESULT SECONDS DIGEST". A result
# counts for every commit in which the part has that digest, and for a release see .ci/release-rule.sh. .ci/passed carries passes to other
# hosts, whose own results override it.

results="${XDG_STATE_HOME:-$HOME/.local/state}/flotilla/ci-results"
mkdir -p "${results%/*}" && touch "$results"

# The code: everything but the manual, the published results, the conformance lists that no part runs, and the plan of CI.
code_paths=(. ':!docs' ':!*.md' ':(exclude,glob)bench/*.json' ':!bench/conformance/score-*.json' ':!chaos-tests/release.json'
  ':!bench/conformance/*-shards*' ':!bench/conformance/*-no-hash-tags*' ':!.ci/share' ':!.ci/durations' ':!.ci/passed')

code_is_committed() {
  [ -z "$(git --no-optional-locks status --porcelain -- "${code_paths[@]}")" ]
}

# selection_of PART: prints the lines of the plan that decide which tests the part runs, without their seconds. The parts test and
# core run whatever is not planned elsewhere.
selection_of() {
  awk -v part="$1" '
    $1 == part || (part == "test" && $1 ~ /^(core|none|[0-9]+)$/ && $3 == "unit") { print $3, $5; next }
    part == "core" && ($3 == "full" || ($1 ~ /^[0-9]+$/ && $3 == "integration")) { print "not", $3, $5 }
  ' .ci/durations | LC_ALL=C sort
}

# Chaos runs compile no tests and no benchmarks, so a change to those does not repeat them.
digest_of() {
  local unused=()
  [[ "$1" != chaos-* ]] || unused=(':!*/src/test/*' ':!bench' ':!deploy/helm')
  { git ls-files --stage -- "${code_paths[@]}" "${unused[@]}" && selection_of "$1"; } | git hash-object --stdin
}

# tested_digest PART: uncommitted code has none, so that its results count for no commit.
tested_digest() {
  if code_is_committed; then digest_of "$1"; else echo none; fi
}

# with_result PART COMMAND…: runs the command, records the result, and fails if the command does. A part that is killed, for example
# because it hangs, stays unfinished. One that has skipped work (bin/lib/skips.sh) is incomplete.
with_result() {
  local commit digest began=$SECONDS result=passed
  commit="$(git rev-parse HEAD)$(code_is_committed || echo -dirty)"
  digest="$(tested_digest "$1")"
  echo "$commit $1 unfinished 0 $digest" >>"$results"
  rm -f "target/skipped-$1"
  if ! FLOTILLA_PART="$1" "${@:2}"; then
    result=failed
  elif [ -s "target/skipped-$1" ]; then
    result=incomplete
    sed "s/^/Part $1 is incomplete: /" "target/skipped-$1"
  fi
  [ "$digest" = "$(tested_digest "$1")" ] || digest=none
  echo "$commit $1 $result $((SECONDS - began)) $digest" >>"$results"
  [ "$result" != failed ]
}

# all_results: prints the saved passes, and then this host's results.
all_results() {
  [ ! -f .ci/passed ] || cat .ci/passed
  cat "$results"
}

# last_result PART [DIGEST]: prints "RESULT SECONDS COMMIT" of the part's latest run on this host, or nothing. With a digest, a saved
# pass counts too.
last_result() {
  if [ -n "${2-}" ]; then all_results; else cat "$results"; fi | awk -v part="$1" -v digest="${2-}" '
    $2 == part && (digest == "" || $5 == digest) { last = $3 " " $4 " " $1 }
    END { print last }
  '
}

# passing_seconds PART: prints the duration of the part's latest pass on any code, or nothing.
passing_seconds() {
  awk -v part="$1" '$2 == part && $3 == "passed" { last = $4 } END { print last }' "$results"
}

# current_result PART: the part's last_result on this code.
current_result() {
  ! code_is_committed || last_result "$1" "$(digest_of "$1")"
}

passed_on_this_code() {
  [[ "$(current_result "$1")" == passed* ]]
}

# failed_shares: prints the shares whose latest run on this host, or on this code, failed or did not finish.
failed_shares() {
  local share
  for share in $(planned_shares); do
    [[ ! "$(last_result "$share") $(last_result "$share" "$(digest_of "$share")")" =~ failed|unfinished ]] || echo "$share"
  done
}

require_no_failed_share() {
  local failed
  failed="$(failed_shares | xargs)"
  [ -n "$failed" ] || return 0
  echo "A failed share must pass first: .ci/run --share $failed" >&2
  return 1
}

# print_results FUNCTION PART…: prints each part's result according to the function, such as current_result, or else its latest one.
# Succeeds if all have passed.
print_results() {
  local part result seconds commit code=0
  printf '%-28s %-10s %7s  %s\n' Part Result Seconds Commit
  for part in "${@:2}"; do
    read -r result seconds commit <<<"$("$1" "$part")"
    [ "$result" = passed ] || code=1
    [ -n "$result" ] || read -r result seconds commit <<<"$(last_result "$part" | sed 's/^passed/outdated/')"
    printf '%-28s %-10s %7s  %s\n' "$part" "${result:-not run}" "$seconds" "${commit:0:8}${commit:40}"
  done
  return "$code"
}
