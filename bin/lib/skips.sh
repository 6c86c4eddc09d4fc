# Reports work that a missing tool prevents. Sourced by bin/test and the scripts in .ci, which run in the repository root.

# note_skip TEXT: marks the running part of CI or of the release checks, if any, as incomplete (.ci/results.sh).
note_skip() {
  [ -z "${FLOTILLA_PART-}" ] || { mkdir -p target && echo "$1" >>"target/skipped-$FLOTILLA_PART"; }
}

# print_skip TEXT: the same, with a message.
print_skip() {
  echo "Not run: $1"
  note_skip "$1"
}
