# Three nodes on one Docker engine, and an optional fourth for scaling out. See docs/deployment.md and docs/scaling.md.
# Form the cluster once: docker compose exec n1 flotilla init n1:36379 n2:36379 n3:36379
name: flotilla

x-settings: &settings
  FLOTILLA_SET_ADMIN_TOKEN_FILE: /run/secrets/token
  FLOTILLA_SET_CLIENT_PASSWORD_FILE: /run/secrets/password
  # Enable these for clients that expect one standalone Redis, or Sentinel.
  # FLOTILLA_SET_LISTEN_PLAIN: 0.0.0.0:6380
  # FLOTILLA_SET_LISTEN_SENTINEL: 0.0.0.0:26380
  # FLOTILLA_SET_SENTINEL_PASSWORD_FILE: /run/secrets/password
  # After an exit code that needs an operator, the container stays up and unhealthy instead of restarting forever.
  FLOTILLA_HOLD_ON_ERROR: "true"

x-node: &node
  image: ${FLOTILLA_IMAGE:-flotilla:dev}
  environment: *settings
  depends_on: { secrets: { condition: service_completed_successfully } }
  mem_limit: ${FLOTILLA_MEMORY:-1g}
  restart: unless-stopped
  stop_grace_period: 30s

services:
  # At the first start, stores FLOTILLA_TOKEN and FLOTILLA_PASSWORD, or generates them. They are never replaced.
  secrets:
    image: ${FLOTILLA_IMAGE:-flotilla:dev}
    environment: { token: "${FLOTILLA_TOKEN-}", password: "${FLOTILLA_PASSWORD-}" }
    volumes: ["secrets:/var/lib/flotilla"]
    network_mode: none
    healthcheck: { disable: true }
    entrypoint: [bash, -ec]
    command:
      - |
        umask 077
        for name in token password; do
          if [ -s $$name ]; then
            [ -z "$${!name}" ] || [ "$${!name}" = "$$(<$$name)" ] || { echo "FLOTILLA_$${name^^} differs from the stored one"; exit 1; }
            continue
          fi
          printf %s "$${!name:-$$(od -An -N32 -tx1 /dev/urandom | tr -d ' \n')}" >next
          sync next
          mv next $$name
        done
  n1: { <<: *node, hostname: n1, volumes: ["n1:/var/lib/flotilla", "secrets:/run/secrets:ro"] }
  n2: { <<: *node, hostname: n2, volumes: ["n2:/var/lib/flotilla", "secrets:/run/secrets:ro"] }
  n3: { <<: *node, hostname: n3, volumes: ["n3:/var/lib/flotilla", "secrets:/run/secrets:ro"] }
  n4: { <<: *node, hostname: n4, volumes: ["n4:/var/lib/flotilla", "secrets:/run/secrets:ro"], profiles: [grown] }

volumes: { n1: {}, n2: {}, n3: {}, n4: {}, secrets: {} }
