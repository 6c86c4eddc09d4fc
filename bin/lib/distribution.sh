# Locates the runnable distribution, checks whether it is up to date, and builds it. Sourced by bin/flotilla and bin/package.
#
#   target/dist/current -> target/dist/<time>-<pid>/
#     bin/  docs/  deploy/                          listed in deploy/package/common.xml
#     flotilla-node.jar  flotilla-cli.jar  lib/     listed in deploy/package/program.xml
#     aot/             startup caches, which are added after the build (training.sh)
#     .built           its modification time is the start of the build
#     .commit          the source commit, if known
#
# A distribution's jars never change, because running nodes have them open. Each build creates a new directory and switches the
# symlink; directories that no running process refers to are removed.

# Prints the inputs of a distribution. Directories are included so that a deleted file is detected.
distribution_sources() {
  printf '%s\n' "$1/pom.xml" "$1/bin" "$1"/deploy/package/{common,program}.xml
  for module in proto statemachine search node/ratis node cli; do
    printf '%s\n' "$1/$module/pom.xml" "$1/$module/src/main"
  done
}

# newer_than FILE ROOT: succeeds if any input of the distribution is newer than FILE.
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

# has_packaged_jars ROOT: succeeds if Flotilla's jars in the current distribution equal those of the last Maven build.
has_packaged_jars() {
  local dist="$1/target/dist/current" module jar
  for module in node cli; do
    cmp -s "$1/$module/target/assembly/flotilla-$module.jar" "$dist/flotilla-$module.jar" || return 1
  done
  for jar in "$1"/node/target/assembly/lib/{proto,statemachine,search,ratis-server-patched}-*.jar; do
    cmp -s "$jar" "$dist/lib/${jar##*/}" || return 1
  done
}

# make_distribution ROOT: builds the jars, unless a Maven build has just packaged them, and assembles a distribution.
make_distribution() {
  local root="$1" started made=0
  mkdir -p "$root/target/dist"
  lock_distribution "$root/target/dist"
  if ! distribution_is_current "$root"; then
    started="$root/target/dist/.started"
    : >"$started"
    if [ -n "${FLOTILLA_PACKAGED-}" ]; then
      if [ ! -f "$root/node/target/assembly/flotilla-node.jar" ] || [ ! -f "$root/cli/target/assembly/flotilla-cli.jar" ]; then
        echo 'flotilla: FLOTILLA_PACKAGED is set, but the node and cli jars are missing; package them with Maven or unset it' >&2
        made=1
      fi
    else
      launcher_build "$root" node,cli "$root/target/dist/build.log" || made=1
    fi
    [ "$made" -ne 0 ] || assemble_distribution "$root" "$started" || made=1
  fi
  unlock_distribution "$root/target/dist"
  return "$made"
}

# assemble_distribution ROOT STAMP
# The symlink is switched last, so an incomplete distribution never runs.
assemble_distribution() {
  local root="$1" started="$2" name place previous
  previous="$(readlink "$root/target/dist/current")" || previous=''
  name="$(date -u +%Y%m%dT%H%M%SZ)-$$"
  place="$root/target/dist/$name"
  merge_assemblies "$root" "$place" \
    && cp -p "$started" "$place/.built" \
    && ln -sfn "$name" "$root/target/dist/current" \
    && remove_old_distributions "$root/target/dist" "$name" "$previous"
}

# merge_assemblies ROOT DIST: copies the Maven Assembly Plugin's output to DIST, and records the commit.
merge_assemblies() {
  local module
  mkdir -p "$2" || return 1
  for module in . node cli; do
    cp -R "$1/$module/target/assembly/." "$2/" || return 1
  done
  git -C "$1" describe --always --dirty >"$2/.commit" 2>/dev/null || rm -f "$2/.commit"
  replace_source_links "$2"
}

# replace_source_links DIST: turns the manual's links to files that are not distributed into plain text.
replace_source_links() {
  local omitted='(\.ci|\.github|bench|chaos-tests|cli|node|proto|search|statemachine)/|deploy/(Dockerfile|package|testcontainers)' page text
  while IFS= read -r page; do
    text="$(sed -E "s#\[([^]]*)\]\((\.\./)*(($omitted)[^)]*)\)#\1 (\3 in the source tree)#g" "$page")" || return 1
    printf '%s\n' "$text" >"$page" || return 1
  done < <(find "$1" -name '*.md')
}

# remove_old_distributions DIRECTORY KEEP KEEP: removes distributions that appear in no running process's command line (nodes are started
# with the full path of their jar). The previous one is kept too: a launcher may have selected it and not yet started its JVM.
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

# The lock file holds its owner's PID, so a lock whose owner has exited can be taken over.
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
