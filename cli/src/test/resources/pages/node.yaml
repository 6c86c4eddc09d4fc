# Local cluster node. Generated once by `flotilla up`; safe to edit.
# Available settings: docs/reference/config.md
node:
  name: 'n2'
  directory: '/srv/it''s here/n2/data'
cluster:
  members:
    - 'n1=127.0.0.1:7300'
    - 'n2=127.0.0.1:7301'
  shards: 4
  replicas: 2
listen:
  client: '127.0.0.1:7001'
  raft: '127.0.0.1:7101'
  peer: '127.0.0.1:7201'
  admin: '127.0.0.1:7301'
  http: '127.0.0.1:7401'
write:
  linger-micros: '300'
  deadline-millis: '9000'
raft:
  transport: 'netty'
