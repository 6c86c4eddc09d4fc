# Third-party programs and data that tests use. Sourced by bin/test and .ci/run, after bin/lib/apt.sh.

# require_redis: succeeds if Redis's programs are on the PATH, and installs them first if that is allowed.
require_redis() {
  command -v redis-server >/dev/null && command -v redis-cli >/dev/null && command -v redis-benchmark >/dev/null && return 0
  apt_may_install || return 1
  echo 'Installing redis-server and redis-tools; no service is started.'
  apt_install redis-server redis-tools
}

# require_chromium: succeeds if Chromium and its driver are on the PATH, and installs them first if that is allowed.
require_chromium() {
  command -v chromium >/dev/null && command -v chromedriver >/dev/null && return 0
  apt_may_install || return 1
  echo 'Installing chromium and chromium-driver.'
  apt_install chromium chromium-driver
}

# newest_redis DIR: installs Redis 8.8 from conda-forge into DIR, once, and prints the path of its server. Needs micromamba.
newest_redis() {
  if [ ! -x "$1/bin/redis-server" ]; then
    command -v micromamba >/dev/null || return 1
    micromamba create -q -y -p "$1" -c conda-forge 'redis-server=8.8' >&2 || return 1
  fi
  printf '%s\n' "$1/bin/redis-server"
}

# require_seaweedfs DIR: succeeds if SeaweedFS's weed is on the PATH. Otherwise it adds the one in DIR, which it first installs from
# conda-forge if that is allowed. Needs micromamba.
require_seaweedfs() {
  ! command -v weed >/dev/null || return 0
  if [ ! -x "$1/bin/weed" ]; then
    [ "${FLOTILLA_INSTALL-}" = yes ] && command -v micromamba >/dev/null || return 1
    echo 'Installing SeaweedFS.'
    micromamba create -q -y -p "$1" -c conda-forge 'seaweedfs=4.18' || return 1
  fi
  export PATH="$PATH:$1/bin"
}

# find_test_data: prints the directory of the outside test data (docs/testing.md#tiers), if there is one next to the checkout.
find_test_data() {
  local directory
  for directory in "${PWD%/*}"/* "${PWD%/*}"/*/*; do
    if [ -f "$directory/search/replies.jsonl.gz" ] && [ -d "$directory/types" ]; then
      printf '%s\n' "$directory"
      return
    fi
  done
}

# porcupine_data DIR: downloads Porcupine's recorded histories into DIR, once, and prints their directory.
porcupine_data() {
  local repository=https://github.com/anishathalye/porcupine commit=55508eb201b314c218d7e8412c3ea4b9499a5f53
  if [ ! -d "$1/test_data" ]; then
    { git init -q "$1" \
      && GIT_TERMINAL_PROMPT=0 git -C "$1" fetch -q --depth 1 "$repository" "$commit" \
      && git -C "$1" checkout -q FETCH_HEAD -- test_data; } >&2 || return 1
  fi
  printf '%s\n' "$1/test_data"
}
