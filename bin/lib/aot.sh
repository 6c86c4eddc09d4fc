# Startup (AOT) caches: class data and profiles that a JVM records in a training run, so that later JVMs start faster.
# Sourced by bin/flotilla and bin/package.
#
#   DIST/aot/<JDK>/node.aot   cli.aot     created by `bin/flotilla train`
#   DIST/aot/<JDK>/jars                   marker with the modification time of the jars used for training
#   DIST/aot/<JDK>/failure.log            the output of the last training run, if it failed
#
# A cache holds the parsed, verified and linked classes of a whole run and the profiles of its hot methods (JEP 483, 514, 515). With
# it, a node starts with a third of the CPU time and reaches full speed sooner. A cache is valid only for the exact JDK, jars, garbage
# collector and object layout that created it; on a mismatch the JVM logs a warning and starts without it. JDKs before 25 cannot
# create a cache in one step and start without one. FLOTILLA_AOT=off disables both creating and using caches.

FLOTILLA_AOT_OLDEST_JDK=25

# With a cache, the JVM waits 100 times as long to compile a method that the training run did not compile, and 250 times as long to
# optimize one that it did not optimize. That includes most of the code that runs once per log entry. Training gets the same flags, so
# that a JDK that rejects them has no caches.
aot_compiler_flags=(-XX:+UnlockDiagnosticVMOptions -XX:Tier0ProfileDelayFactor=1 -XX:Tier2ProfileDelayFactor=5)

# aot_directory DIST JAVA_HOME: prints that JDK's cache directory, named by architecture and build because distributions get copied.
aot_directory() {
  local key value version='' by=''
  while IFS='=' read -r key value; do
    value="${value#\"}"
    value="${value%\"}"
    case "$key" in
      JAVA_RUNTIME_VERSION) version="$value" ;;
      IMPLEMENTOR) by="$value" ;;
    esac
  done <"$2/release"
  value="${HOSTTYPE-}-$by-$version"
  printf '%s\n' "$1/aot/${value//[!A-Za-z0-9.+-]/_}"
}

# aot_flags DIST JAVA_HOME FEATURE_VERSION ROLE: prints the flags that enable the cache of a node or the CLI, if the cache exists.
aot_flags() {
  [ "$3" -ge "$FLOTILLA_AOT_OLDEST_JDK" ] && [ "${FLOTILLA_AOT-}" != off ] || return 0
  local cache
  cache="$(aot_directory "$1" "$2")/$4.aot"
  if [ -f "$cache" ] && aot_has_its_jars "$1" "${cache%/*}/jars"; then
    printf '%s\n' "-XX:AOTCache=$cache" "${aot_compiler_flags[@]}"
  elif [ "$4" = node ]; then
    echo "flotilla: no start-up cache for this JDK and these jars, so startup is slower; run \"$1/bin/flotilla train\" to create one" >&2
  fi
}

# aot_has_its_jars DIST MARK: succeeds if the jars' modification time is unchanged. `cp -r` changes it (`cp -a` does not); the JVM
# then rejects the cache and logs several lines at every start.
aot_has_its_jars() {
  [ ! -e "$2" ] || ! { [ "$1/flotilla-cli.jar" -nt "$2" ] || [ "$1/flotilla-cli.jar" -ot "$2" ]; }
}

# train_distribution DIST JAVA_HOME [LIMIT_SECONDS]: creates the caches. If the training run fails, it fails and leaves no cache behind.
# The default limit ends a run that hangs, but not one on a busy host.
train_distribution() {
  local dist="$1" java="$2/bin/java" version place work status=0
  version="$(jdk_feature_version "$2")" || return 1
  if [ "$version" -lt "$FLOTILLA_AOT_OLDEST_JDK" ]; then
    echo "flotilla: JDK $version cannot create startup caches; use JDK $FLOTILLA_AOT_OLDEST_JDK or later" >&2
    return 1
  fi
  place="$(aot_directory "$dist" "$2")"
  if ! { mkdir -p "$place" && work="$(mktemp -d "$place/.training.XXXXXX")"; } 2>/dev/null; then
    echo "flotilla: cannot write the startup caches to $dist/aot. Run \"flotilla train\" as the user who owns $dist, for example" \
      'with sudo, while it is writable. Nodes also run without the caches.' >&2
    return 1
  fi
  # -UsePerfData: the build leaves nothing in the system's temporary directory.
  # -AOTAdapterCaching: adapters are machine code for this host's CPU, and the caches are copied to hosts with other CPUs.
  local shared=(-XX:-UsePerfData "${aot_compiler_flags[@]}" -XX:-AOTAdapterCaching)
  local node_flags=("${shared[@]}") cli_flags=("${shared[@]}") flag
  while IFS= read -r flag; do
    node_flags+=("$flag")
  done < <(jvm_flags node "$version")
  while IFS= read -r flag; do
    cli_flags+=("$flag")
  done < <(jvm_flags cli "$version")
  # Run in a private working directory, because a crashing JVM may write files there.
  (
    cd "$work" || exit 1
    exec "$java" "${node_flags[@]}" "-XX:AOTCacheOutput=$work/node.aot" -cp "$dist/flotilla-node.jar" \
      io.flotilla.node.training.AotTrainingRun "$work/nodes" "${3:-1800}" \
      "$java" "${cli_flags[@]}" "-XX:AOTCacheOutput=$work/cli.aot" "-Dflotilla.launcher=$(type -P true)" \
      -cp "$dist/flotilla-cli.jar" io.flotilla.cli.CliAotTrainingRun "$work/cluster"
  ) >"$work/log" 2>&1 </dev/null || status=$?
  if [ "$status" -eq 0 ] && [ -f "$work/node.aot" ] && [ -f "$work/cli.aot" ]; then
    mv -f "$work/node.aot" "$place/node.aot" && mv -f "$work/cli.aot" "$place/cli.aot" \
      && touch -r "$dist/flotilla-cli.jar" "$place/jars" || status=1
    rm -f -- "$place/failure.log"
  else
    [ "$status" -ne 0 ] || status=1
    mv -f "$work/log" "$place/failure.log"
    echo "flotilla: the training run failed, so no startup caches were created; see $place/failure.log" >&2
  fi
  rm -rf -- "$work"
  return "$status"
}
