apiVersion: v2
name: flotilla
description: A sharded in-memory datastore that speaks the Redis Cluster protocol and replicates every shard with Raft.
type: application
version: 0.4.0
appVersion: "0.4.0"
kubeVersion: ">=1.25.0-0"
keywords: [redis, raft, database]
