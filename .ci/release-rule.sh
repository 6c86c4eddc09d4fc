# Which results count for a release. Sourced by .ci/release, after .ci/results.sh.
#
# The gate must have passed on this code. For every other part, a pass counts for all later commits of the version, unless they change the
# Ratis patches or a stored format.

gate=(test lint core upgrade packages chaos-three-nodes chaos-transactions)
# A change of a stored format changes its golden files.
foundation_paths=(node/ratis ':(glob)*/src/test/resources/golden*/**')

is_in_gate() {
  [[ " ${gate[*]} " == *" $1 "* ]]
}

# first_release_commit: prints the latest commit that voids all earlier results.
first_release_commit() {
  local version foundation
  version="$(git log -1 --format=%H -G'^  <version>' -- pom.xml)"
  foundation="$(git log -1 --format=%H -- "${foundation_paths[@]}")"
  if [ -n "$foundation" ] && git merge-base --is-ancestor "$version" "$foundation"; then echo "$foundation"; else echo "$version"; fi
}

first_commit="$(first_release_commit)"
# Newest first
release_commits="$(git rev-list --ancestry-path "$first_commit..HEAD" && echo "$first_commit")"

# release_result PART: prints "RESULT SECONDS COMMIT" of the run that counts, or nothing. Outside the gate, that is the last run on the
# newest commit that has one.
release_result() {
  if is_in_gate "$1"; then
    current_result "$1"
  elif code_is_committed; then
    all_results | awk -v part="$1" '
      NR == FNR { age[$1] = NR; next }
      $2 == part && $1 in age && $5 != "none" && (last == "" || age[$1] <= least) { least = age[$1]; last = $3 " " $4 " " $1 }
      END { print last }
    ' <(echo "$release_commits") -
  fi
}
