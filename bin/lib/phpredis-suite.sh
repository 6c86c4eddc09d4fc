# Fetches the test suite of phpredis, the PHP client, and installs PHP with it. Sourced by bench/phpredis/run, after bin/lib/apt.sh.
#
# The suite comes from the directory in FLOTILLA_PHPREDIS_SUITE (the "tests" directory of phpredis) if that is set, and otherwise from
# the Debian or Ubuntu source package php-redis.

phpredis_explain() {
  cat >&2 <<'END_OF_TEXT'
phpredis: the test suite is not available on this host.
  Debian, Ubuntu:  run as root with access to an apt mirror, and everything is installed automatically
  elsewhere:       put php with the redis extension on the PATH and set FLOTILLA_PHPREDIS_SUITE=<the "tests" directory of phpredis>
END_OF_TEXT
}

# phpredis_tools: checks for php with the redis extension and for redis-cli, and installs them if allowed.
phpredis_tools() {
  if ! { command -v php && php -m | grep -qx redis && command -v redis-cli && command -v xz; } >/dev/null 2>&1; then
    if apt_may_install; then
      echo 'Installing php-cli, php-redis, redis-tools and xz-utils.' >&2
      apt_install php-cli php-redis redis-tools xz-utils 2>/dev/null || return 1
    fi
  fi
  command -v redis-cli >/dev/null && command -v php >/dev/null && php -m | grep -qx redis
}

# phpredis_source DIR: prints the directory of the suite within the unpacked source package.
phpredis_source() {
  local source
  source="$(apt_source "$1" php-redis)" || return 1
  (cd "$source" && tar -xf php-redis_*.orig.tar.*) || return 1
  # The package contains two versions of the client; the higher one supports current PHP.
  find "$source" -path '*/tests/RedisClusterTest.php' | sort -V | tail -n 1 | sed 's,/RedisClusterTest.php$,,'
}

# phpredis_suite DIR: prints the directory of a runnable suite. DIR is reused between runs.
phpredis_suite() {
  local work="$1" named="${FLOTILLA_PHPREDIS_SUITE-}"
  mkdir -p "$work" || return 1
  phpredis_tools || return 1
  if [ -z "$named" ] && [ -f "$work/suite/.whole" ]; then
    printf '%s\n' "$work/suite"
    return 0
  fi
  [ -n "$named" ] || named="$(phpredis_source "$work")" || return 1
  [ -f "$named/RedisClusterTest.php" ] || return 1
  rm -rf "$work/suite" && cp -R "$named" "$work/suite" && mkdir -p "$work/suite/nodes" && : >"$work/suite/.whole" || return 1
  rm -rf "$work/apt"
  printf '%s\n' "$work/suite"
}
