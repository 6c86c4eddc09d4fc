# Settings of one Flotilla node. The manual's configuration reference lists all of them. To validate this file, run:
#   sudo -u flotilla flotilla node --config /etc/flotilla/node.yaml --check
#
# A new node waits for "flotilla init", "flotilla node add" or "flotilla node replace". To form a one-node cluster that only this host
# can reach, start the node with this file unchanged, and run once:
#   sudo flotilla init 127.0.0.1:36379
# For a cluster on several hosts, "flotilla prepare" writes this file and all that it needs.

node:
  # Must be unique in the cluster.
  name: n1
  directory: /var/lib/flotilla
  # A rack or an availability zone. The replicas of a shard are placed in different zones.
  # zone: a

listen:
  # Redis Cluster clients. If Redis runs on this host, choose ports that it does not use, also for raft and peer.
  client: 127.0.0.1:6379
  # Clients that expect one standalone Redis.
  # plain: 127.0.0.1:6380
  # Other nodes.
  raft: 127.0.0.1:16379
  peer: 127.0.0.1:26379
  # The CLI and other nodes.
  admin: 127.0.0.1:36379
  # The console, metrics and health checks.
  http: 127.0.0.1:46379

# Without a password, the node rejects remote clients. The user flotilla must be able to read the file.
# client:
#   password-file: /etc/flotilla/password

# The token must be the same on all nodes. The CLI finds it for root and the group flotilla.
admin:
  token-file: /etc/flotilla/admin.token
