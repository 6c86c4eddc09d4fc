# The bench module's jar, which bin/bench and bin/conformance run. Sourced by them, after build.sh.

# bench_jar ROOT: prints the jar's path, and builds it first if a source is newer. So does the launcher for the nodes' distribution.
bench_jar() {
  local root="$1" output="$1/bench/target/launcher" jars
  local sources=("$1/bench/pom.xml" "$1/bench/src/main" "$1/chaos-tests/test-support/src/main" "$1/target/dist/current/.built")
  "$root/bin/flotilla" --version >/dev/null || return 70
  [ -z "${FLOTILLA_PACKAGED-}" ] || output="$root/bench/target"
  jars=("$output"/bench-*.jar)
  if [ -z "${FLOTILLA_PACKAGED-}" ] \
    && { [ ! -f "${jars[0]}" ] || [ -n "$(find "${sources[@]}" -newer "${jars[0]}" -print -quit 2>/dev/null)" ]; }; then
    mkdir -p "$output" && launcher_build "$root" bench "$output/build.log" || return 70
    jars=("$output"/bench-*.jar)
  fi
  printf '%s\n' "${jars[0]}"
}
