# The results of the parts of CI on this host. Sourced by .ci/run and .ci/plan, after bin/lib/plan.sh.
#
# They are outside the checkout, so that a run in a fresh clone knows them. Each line is "COMMIT PART RESULT SECONDS".

results="${XDG_STATE_HOME:-$HOME/.local/state}/flotilla/ci-results"
mkdir -p "${results%/*}" && touch "$results"

# tested_commit: a tree with uncommitted changes has a suffix, so that its results count for no commit.
tested_commit() {
  echo "$(git rev-parse HEAD)$([ -z "$(git status --porcelain)" ] || echo -dirty)"
}

# with_result PART COMMAND…: runs the command and records the result. A part that is killed, for example because it hangs, stays
# unfinished.
with_result() {
  local commit began=$SECONDS result=passed
  commit="$(tested_commit)"
  echo "$commit $1 unfinished 0" >>"$results"
  "${@:2}" || result=failed
  [ "$commit" = "$(tested_commit)" ] || commit="${commit%-dirty}-dirty"
  echo "$commit $1 $result $((SECONDS - began))" >>"$results"
  [ "$result" = passed ]
}

# last_result PART [COMMIT]: prints "RESULT SECONDS COMMIT" of the part's latest run, or nothing.
last_result() {
  awk -v part="$1" -v commit="${2-}" '
    $2 == part && (commit == "" || $1 == commit) { last = $3 " " $4 " " $1 }
    END { print last }
  ' "$results"
}

passed_on_this_commit() {
  local commit
  commit="$(tested_commit)"
  [[ "$commit" != *-dirty && "$(last_result "$1" "$commit")" == passed* ]]
}

# failed_shares: prints the shares whose latest run on this host, or on this commit, did not pass.
failed_shares() {
  local share commit
  commit="$(git rev-parse HEAD)"
  for share in $(planned_shares); do
    [[ ! "$(last_result "$share") $(last_result "$share" "$commit")" =~ failed|unfinished ]] || echo "$share"
  done
}

require_no_failed_share() {
  local failed
  failed="$(failed_shares | xargs)"
  [ -n "$failed" ] || return 0
  echo "A failed share must pass first: .ci/run --share $failed" >&2
  return 1
}

# print_results PART…: prints the latest result of each part, and succeeds if all have passed on this commit.
print_results() {
  local part result seconds commit code=0
  printf '%-5s %-10s %7s  %s\n' Part Result Seconds Commit
  for part in "$@"; do
    read -r result seconds commit <<<"$(last_result "$part")"
    printf '%-5s %-10s %7s  %s\n' "$part" "${result:-not run}" "$seconds" "${commit:0:8}${commit:40}"
    passed_on_this_commit "$part" || code=1
  done
  return "$code"
}
