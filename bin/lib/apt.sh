# Installs Debian and Ubuntu packages and downloads their sources. Sourced by the scripts that use bin/lib/docker.sh,
# bin/lib/redis-suite.sh, bin/lib/phpredis-suite.sh or bin/lib/test-tools.sh, and by deploy/base.

# apt_may_install: succeeds if this host has apt and the user may install packages. FLOTILLA_INSTALL=no forbids installation; bin/test
# sets that unless installation was requested.
apt_may_install() {
  [ "${FLOTILLA_INSTALL-}" != no ] && [ "$(id -u)" -eq 0 ] && command -v apt-get >/dev/null
}

# apt_install PACKAGE…: installs with RUNLEVEL=1, which prevents packages from starting services that would be left running. Updates the
# package lists only if the first attempt fails.
apt_install() {
  local command=(env RUNLEVEL=1 DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "$@")
  { "${command[@]}" || { apt-get update -qq && "${command[@]}"; }; } >/dev/null
}

# apt_source DIR PACKAGE: downloads the source package and prints its directory, which is inside DIR. Uses a private apt
# configuration, so the host's is not modified.
apt_source() {
  command -v apt-get >/dev/null || return 1
  local apt="$1/apt" options=() file
  rm -rf "$apt" && mkdir -p "$apt/lists/partial" "$apt/cache" "$apt/source" "$apt/sources.list.d" || return 1
  # Copy the host's sources with deb replaced by deb-src, in both of apt's formats.
  for file in /etc/apt/sources.list /etc/apt/sources.list.d/*.list; do
    [ ! -r "$file" ] || sed -n -e 's/^deb\([[:space:]]\)/deb-src\1/p' "$file"
  done >"$apt/sources.list"
  for file in /etc/apt/sources.list.d/*.sources; do
    [ ! -r "$file" ] || sed -e 's/^Types:.*/Types: deb-src/' "$file" >"$apt/sources.list.d/${file##*/}"
  done
  options=(
    -o "Dir::Etc::SourceList=$apt/sources.list" -o "Dir::Etc::SourceParts=$apt/sources.list.d"
    -o "Dir::State::Lists=$apt/lists" -o "Dir::Cache=$apt/cache" -o APT::Sandbox::User=root
  )
  echo "Downloading the source package of $2 …" >&2
  {
    apt-get "${options[@]}" update && (cd "$apt/source" && apt-get "${options[@]}" source --download-only "$2")
  } >"$1/apt.log" 2>&1 || {
    tail -n 5 "$1/apt.log" >&2
    return 1
  }
  printf '%s\n' "$apt/source"
}
