# Fetches Redis's own test suite and prepares it to run. Sourced by bin/conformance, after bin/lib/apt.sh.
#
#   DIR/suite-<version>/
#     runtest  tests/  utils/     unmodified from the Redis source
#     src/version.h               identifies the suite's Redis version
#     src/redis-cli …             symlinks to the installed programs, where the suite expects them
#
# The suite comes from the directory, archive or URL in FLOTILLA_REDIS_SUITE if that is set, and otherwise from the Debian or Ubuntu
# source package redis.

redis_suite_explain() {
  cat >&2 <<'END'
conformance: Redis's test suite is not available on this host.
  Debian, Ubuntu:  it is downloaded as a source package, which requires dpkg-dev and access to an apt mirror
  elsewhere:       download the source of Redis 7.0.15 and point to the archive or its unpacked directory:
                   FLOTILLA_REDIS_SUITE=<directory, .tar.gz or URL of one> bin/conformance
It also needs tclsh, and redis-cli for some of its files: packages tcl and redis-tools of Debian and Ubuntu, tcl-tk and redis of Homebrew.
As root on Debian or Ubuntu, bin/test --integration --install installs them.
END
}

# redis_suite_tools: installs tclsh and the Redis programs if they are missing and installation is allowed. Fails without tclsh.
redis_suite_tools() {
  if ! { command -v tclsh && command -v redis-cli && command -v redis-server && command -v dpkg-source; } >/dev/null; then
    if apt_may_install; then
      echo 'Installing tcl, redis-server, redis-tools and dpkg-dev; no service is started.' >&2
      apt_install tcl redis-server redis-tools dpkg-dev || return 1
    fi
  fi
  command -v tclsh >/dev/null
}

# redis_suite_package DIR: unpacks the source package inside DIR and prints its directory. Applies Debian's patches, which add tests.
redis_suite_package() {
  local source
  source="$(apt_source "$1" redis)" || return 1
  (cd "$source" && dpkg-source --no-check -x redis_*.dsc redis) >>"$1/apt.log" 2>&1 || {
    tail -n 5 "$1/apt.log" >&2
    return 1
  }
  printf '%s\n' "$source/redis"
}

# redis_suite DIR: prints the directory of a runnable suite. DIR is reused between runs.
redis_suite() {
  local work="$1" named="${FLOTILLA_REDIS_SUITE-}" place tool source version
  mkdir -p "$work" || return 1
  work="$(cd -P "$work" && pwd)"
  redis_suite_tools || return 1
  if [ -z "$named" ]; then
    for place in "$work"/suite-*; do
      if [ -f "$place/.whole" ]; then
        printf '%s\n' "$place"
        return 0
      fi
    done
    named="$(redis_suite_package "$work")" || return 1
  fi
  source="$work/source"
  rm -rf "$source" && mkdir -p "$source" || return 1
  case "$named" in
    http://* | https://*)
      curl -fsSL -o "$work/redis.tar.gz" "$named" && named="$work/redis.tar.gz" || return 1
      ;;
  esac
  if [ -d "$named" ]; then
    cp -R "$named/runtest" "$named/tests" "$named/utils" "$source/" && mkdir "$source/src" && cp "$named/src/version.h" "$source/src/" || return 1
  else
    tar -xzf "$named" -C "$source" --strip-components=1 || return 1
    # Keep only the test suite, not Redis's source code.
    find "$source" -mindepth 1 -maxdepth 1 ! -name runtest ! -name tests ! -name utils ! -name src -exec rm -rf {} + || return 1
    find "$source/src" -mindepth 1 ! -name version.h -delete || return 1
  fi
  for tool in redis-cli redis-benchmark redis-server; do
    if command -v "$tool" >/dev/null; then
      ln -s "$(command -v "$tool")" "$source/src/$tool" || return 1
    fi
  done
  version="$(sed -n 's/^#define REDIS_VERSION "\(.*\)".*/\1/p' "$source/src/version.h")"
  [ -n "$version" ] && [ -f "$source/runtest" ] || return 1
  place="$work/suite-$version"
  rm -rf "$place" && mv "$source" "$place" && : >"$place/.whole" || return 1
  rm -rf "$work/apt"
  printf '%s\n' "$place"
}
