# Measures the phases of a run. Sourced by bin/test and .ci/run.

phase_durations=''

# phase NAME COMMAND…: runs the command, records its duration and returns its exit code.
phase() {
  local began=$SECONDS code=0
  "${@:2}" || code=$?
  printf -v phase_durations '%s%7d s  %s\n' "$phase_durations" $((SECONDS - began)) "$1"
  return "$code"
}

print_phases() {
  printf '\nPhases:\n%s' "$phase_durations"
}
