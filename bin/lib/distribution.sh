# The runnable distribution: where it is, whether it is as new as the sources, and how it is made. Sourced by bin/flotilla.
#
#   target/dist/current -> target/dist/<time>-<pid>/
#     bin/             the launcher again, so that the directory can be copied anywhere and run there; nothing that only a source
#                      tree needs, as an image puts this directory on its PATH
#     docs/            what an operator reads
#     deploy/          alert rules and a dashboard
#     flotilla-node.jar  flotilla-cli.jar     their manifests name what they need of lib/
#     lib/
#     aot/             start-up caches for the JDK that built it (aot.sh)
#     .built           as old as the beginning of the build that made it
#     .commit          what it was built from, where that is known
#
# A distribution never changes once it is there: running nodes have its jars open. A new build makes a new directory and turns
# the link; directories that no process names any more are removed.

# What goes into a distribution. Directories count too, so that a file that was removed is noticed.
distribution_sources() {
  printf '%s\n' "$1/pom.xml" "$1/bin"
  for module in proto statemachine node/ratis node cli; do
    printf '%s\n' "$1/$module/pom.xml" "$1/$module/src/main"
  done
}

# newer_than FILE ROOT: true if anything that goes into a distribution is newer than FILE.
newer_than() {
  local sources=() source
  while IFS= read -r source; do
    sources+=("$source")
  done < <(distribution_sources "$2")
  [ -n "$(find "${sources[@]}" -newer "$1" -print -quit 2>/dev/null)" ]
}

# distribution_is_current ROOT
distribution_is_current() {
  local stamp="$1/target/dist/current/.built"
  [ -f "$stamp" ] || return 1
  if [ -n "${FLOTILLA_PACKAGED-}" ]; then
    # A Maven build has just packaged the jars. They are reproducible, so a build of the same classes keeps the distribution.
    [ -z "$(find "$1"/node/target/node-*.jar "$1"/cli/target/cli-*.jar -newer "$stamp" -print -quit)" ] && return 0
    ! newer_than "$stamp" "$1" && has_packaged_jars "$1"
  else
    ! newer_than "$stamp" "$1"
  fi
}

# has_packaged_jars ROOT: whether the current distribution has the same jars of ours as the last Maven build.
has_packaged_jars() {
  local dist="$1/target/dist/current" module jar
  for module in node cli; do
    cmp -s "$1/$module/target/$module"-*.jar "$dist/flotilla-$module.jar" || return 1
  done
  for jar in "$1"/node/target/lib/{proto,statemachine,ratis-server-patched}-*.jar; do
    cmp -s "$jar" "$dist/lib/${jar##*/}" || return 1
  done
}

# make_distribution ROOT: builds the jars, unless a Maven build has just done it, and puts a distribution together.
make_distribution() {
  local root="$1" started made=0 output=target
  mkdir -p "$root/target/dist"
  lock_distribution "$root/target/dist"
  if ! distribution_is_current "$root"; then
    started="$root/target/dist/.started"
    : >"$started"
    if [ -n "${FLOTILLA_PACKAGED-}" ]; then
      if ! ls "$root"/node/target/node-*.jar "$root"/cli/target/cli-*.jar >/dev/null 2>&1; then
        echo 'flotilla: FLOTILLA_PACKAGED says that a Maven build has packaged node and cli, but their jars are not there' >&2
        made=1
      fi
    else
      output=target/launcher
      launcher_build "$root" node,cli "$root/target/dist/build.log" || made=1
    fi
    [ "$made" -ne 0 ] || assemble_distribution "$root" "$started" "$output" || made=1
  fi
  unlock_distribution "$root/target/dist"
  return "$made"
}

# assemble_distribution ROOT STAMP OUTPUT: OUTPUT is the build directory within each module.
# The link is turned last, so that a distribution that could not be made whole is never run. One without start-up caches is whole.
assemble_distribution() {
  local root="$1" started="$2" output="$3" name place previous
  previous="$(readlink "$root/target/dist/current")" || previous=''
  name="$(date -u +%Y%m%dT%H%M%SZ)-$$"
  place="$root/target/dist/$name"
  mkdir -p "$place/lib" "$place/bin/lib" "$place/docs" \
    && cp "$root/bin/flotilla" "$place/bin/" \
    && cp "$root/bin/lib/jdk.sh" "$root/bin/lib/jvm-flags.sh" "$root/bin/lib/aot.sh" "$place/bin/lib/" \
    && cp -R "$root/docs/operations.md" "$root/docs/security.md" "$root/docs/backup.md" "$root/docs/reference" "$place/docs/" \
    && cp "$root/docs/monitoring.md" "$place/docs/" && mkdir "$place/deploy" && cp -R "$root/deploy/monitoring" "$place/deploy/" \
    && cp "$root/LICENSE" "$place/" \
    && cp "$root/node/$output"/node-*.jar "$place/flotilla-node.jar" \
    && cp "$root/cli/$output"/cli-*.jar "$place/flotilla-cli.jar" \
    && cp "$root/node/$output"/lib/*.jar "$place/lib/" \
    && cp "$root/cli/$output"/lib/*.jar "$place/lib/" \
    && { git -C "$root" describe --always --dirty >"$place/.commit" 2>/dev/null || rm -f "$place/.commit"; } \
    && train_new_distribution "$place" \
    && cp -p "$started" "$place/.built" \
    && ln -sfn "$name" "$root/target/dist/current" \
    && remove_old_distributions "$root/target/dist" "$name" "$previous"
}

# train_new_distribution DIST: makes its start-up caches, where the JDK can; what cannot be had is told by the first node that starts.
train_new_distribution() {
  local java_home version
  java_home="$(newest_jdk)" && version="$(jdk_feature_version "$java_home")" || return 0
  if [ "$version" -ge "$FLOTILLA_AOT_OLDEST_JDK" ] && [ "${FLOTILLA_AOT-}" != off ]; then
    echo 'flotilla: training the start-up caches (about 30 s; FLOTILLA_AOT=off skips this) …' >&2
    train_distribution "$1" "$java_home" || :
  fi
}

# remove_old_distributions DIRECTORY KEEP KEEP: removes what no running process has in its command line; nodes are started with the
# full path of their jar. The one before is kept too: a launcher that has just chosen it may not have become its JVM yet.
remove_old_distributions() {
  local place running
  running="$(ps -A -ww -o args= 2>/dev/null)" || return 0
  for place in "$1"/*Z-*; do
    if [ "${place##*/}" = "$2" ] || [ "${place##*/}" = "$3" ]; then
      continue
    fi
    case "$running" in
      *"$place/"*) ;;
      *) rm -rf -- "$place" ;;
    esac
  done
}

# A lock that outlives nobody: it names its holder, and one whose holder is gone is taken over.
lock_distribution() {
  local holder
  until (set -o noclobber && echo "$$" >"$1/.lock") 2>/dev/null; do
    holder="$(cat "$1/.lock" 2>/dev/null)" || holder=''
    if [ -n "$holder" ] && ! kill -0 "$holder" 2>/dev/null; then
      rm -f "$1/.lock"
    else
      sleep 0.2
    fi
  done
}

unlock_distribution() {
  rm -f "$1/.lock"
}
