# Builds the bench module's jar. Sourced by bin/bench and bin/conformance, after build.sh.

# Measured nodes have their startup caches, and no training runs beside them.
export FLOTILLA_AOT="${FLOTILLA_AOT:-wait}"

# bench_jar ROOT: prints the jar's path, rebuilding it first if a source is newer. Also brings the node distribution up to date.
bench_jar() {
  local root="$1" output="$1/bench/target" jar
  local sources=("$1/bench/pom.xml" "$1/bench/src/main" "$1/chaos-tests/test-support/src/main" "$1/target/dist/current/.built")
  "$root/bin/flotilla" --version >/dev/null || return 70
  jar="$output/bench-$(project_version "$root").jar"
  if [ -z "${FLOTILLA_PACKAGED-}" ] \
    && { [ ! -f "$jar" ] || [ -n "$(find "${sources[@]}" -newer "$jar" -print -quit 2>/dev/null)" ]; }; then
    mkdir -p "$output" && launcher_build "$root" bench "$output/build.log" || return 70
  fi
  printf '%s\n' "$jar"
}
