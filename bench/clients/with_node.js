// Test application for ioredis and node-redis; compare.py describes its behavior and output.
const { setTimeout: pause } = require('node:timers/promises');

const [library, mode, key, ...ports] = process.argv.slice(2);

function ioredis() {
  const { Cluster } = require('ioredis');
  return new Cluster(ports.map(port => ({ host: '127.0.0.1', port: Number(port) })), {
    maxRedirections: 40,
    retryDelayOnClusterDown: 250,
    retryDelayOnFailover: mode === 'once' ? 0 : 250,
    slotsRefreshInterval: 1000,
    scaleReads: mode === 'replicas' ? 'slave' : 'master',
  }).on('error', console.error);
}

function nodeRedis() {
  return require('redis').createCluster({
    rootNodes: ports.map(port => ({ url: `redis://127.0.0.1:${port}` })),
    topologyRefreshOnReconnectionAttemptStrategy: 250,
    useReplicas: mode === 'replicas',
  }).on('error', console.error).connect();
}

async function main() {
  const client = library === 'ioredis' ? ioredis() : await nodeRedis();
  for (;;) {
    for (const name of ['incr', 'get']) {
      try {
        console.log(name, String(await client[name](key) ?? 'nil'));
      } catch (error) {
        console.log('error', error.constructor.name, error.message);
      }
    }
    await pause(50);
  }
}

main();
