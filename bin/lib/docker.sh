# Provides a Docker engine for tests: uses a running one, or installs one (as root on Debian or Ubuntu) and runs it for the duration
# of the tests. Sourced by bin/test, after bin/lib/apt.sh.

docker_engine_pid='' docker_engine_work='' docker_engine_why=''

# docker_engine_up: if no engine is available, fails and sets docker_engine_why to the reason.
docker_engine_up() {
  command -v docker >/dev/null && timeout 10 docker info >/dev/null 2>&1 && return 0
  if ! apt_may_install; then
    docker_engine_why='no Docker engine is running. Start one, or pass --install as root on Debian or Ubuntu.'
    return 1
  fi
  if ! command -v dockerd >/dev/null; then
    echo 'No Docker engine: installing Debian'\''s docker.io; no service is started.'
    apt_install docker.io iptables || {
      docker_engine_why='docker.io cannot be installed.'
      return 1
    }
  fi
  docker_engine_work="$(mktemp -d)"
  dockerd --pidfile "$docker_engine_work/pid" >"$docker_engine_work/log" 2>&1 </dev/null &
  docker_engine_pid=$!
  for _ in {1..60}; do
    if timeout 10 docker info >/dev/null 2>&1; then
      echo 'Started a Docker engine; it will be stopped after the tests.'
      return 0
    fi
    kill -0 "$docker_engine_pid" 2>/dev/null || break
    sleep 0.5
  done
  docker_engine_why="a Docker engine was started but does not respond: $(tail -n 1 "$docker_engine_work/log" | cut -c 1-300)"
  docker_engine_down
  return 1
}

# docker_base_up: builds the base image if needed (deploy/base) and runs a container the way the tests do, with its own network and
# permission to change firewall rules. If that does not work, fails and sets docker_engine_why to the reason.
# shellcheck disable=SC2034 # the caller reads it
docker_base_up() {
  local image said why=''
  said="$(mktemp)"
  if ! image="${FLOTILLA_POD_IMAGE:-$(deploy/base 2>"$said")}" || [ -z "$image" ]; then
    why="Docker is running, but deploy/base cannot build the base image: $(tail -n 1 "$said" | cut -c 1-300)"
  elif ! timeout 60 docker run --rm --cap-add NET_ADMIN "$image" iptables -A INPUT -j ACCEPT >"$said" 2>&1; then
    why="Docker is running, but its containers cannot change firewall rules: $(tail -n 1 "$said" | cut -c 1-300)"
  fi
  rm -f -- "$said"
  docker_engine_why="$why"
  [ -z "$why" ]
}

# docker_engine_down: stops the engine if docker_engine_up started it. Its data, including images, remains for the next run.
docker_engine_down() {
  if [ -n "$docker_engine_pid" ]; then
    kill "$docker_engine_pid" 2>/dev/null || :
    wait "$docker_engine_pid" 2>/dev/null || :
    rm -rf -- "$docker_engine_work"
  fi
  docker_engine_pid=''
}
