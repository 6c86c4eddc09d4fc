# Decides when a checkout's distribution gets its startup caches (decision 0012). Sourced by bin/flotilla and bin/test.
#
#   target/dist/.training    the process group of the background training

# JVM flags for the nodes that `up` starts before the caches exist. With the default thresholds, a tenth of these, they spend a
# quarter of their startup CPU time in C2, mostly on the JDK's class loading code. Code that serves load still reaches C2.
untrained_node_flags='-XX:Tier4InvocationThreshold=50000 -XX:Tier4MinInvocationThreshold=6000'
untrained_node_flags+=' -XX:Tier4CompileThreshold=150000 -XX:Tier4BackEdgeThreshold=400000'

# needs_training DIST JAVA_HOME: succeeds if the distribution has no caches and could have them. A failed run leaves its log in the
# cache directory, and only `flotilla train` repeats it.
needs_training() {
  [ "${FLOTILLA_AOT-}" != off ] && [ "$(jdk_feature_version "$2")" -ge "$FLOTILLA_AOT_OLDEST_JDK" ] || return 1
  local place
  place="$(aot_directory "$1" "$2")"
  [ ! -e "$place/jars" ] && [ ! -e "$place/failure.log" ]
}

# train_now ROOT DIST JAVA_HOME: creates the missing caches once, however many launchers ask for them.
train_now() {
  needs_training "$2" "$3" || return 0
  lock_distribution "$1/target/dist"
  cancel_background_training "$1"
  if needs_training "$2" "$3"; then
    echo 'flotilla: training the startup caches (up to a minute; FLOTILLA_AOT=off skips this) …' >&2
    train_distribution "$2" "$3" 180 || echo 'flotilla: continuing without startup caches' >&2
  fi
  unlock_distribution "$1/target/dist"
}

# train_in_background ROOT DIST: starts a training run at the lowest priority, in place of any earlier one.
train_in_background() {
  cancel_background_training "$1"
  echo 'flotilla: training the startup caches in the background for about a minute, so that later starts are faster' >&2
  (
    set -m
    nohup nice -n 19 "$2/bin/flotilla" train >/dev/null 2>&1 </dev/null &
    echo "$!" >"$1/target/dist/.training"
  )
}

# cancel_background_training ROOT: ends the background training, if any, and removes its files.
cancel_background_training() {
  local group
  group="$(cat "$1/target/dist/.training" 2>/dev/null)" || return 0
  # The ID of a finished run may belong to another process.
  case "$(ps -ww -o args= -p "$group" 2>/dev/null)" in
    *"$(cd -P "$1" && pwd)"/target/dist/*'/bin/flotilla train') kill -KILL -- "-$group" 2>/dev/null || : ;;
  esac
  rm -rf -- "$1/target/dist/.training" "$1"/target/dist/*Z-*/aot/*/.training.* 2>/dev/null || :
}
