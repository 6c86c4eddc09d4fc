// Uses node-redis's JSON and probabilistic APIs, for NodeRedisTest. Arguments: a cluster port and a plain port.
const { deepStrictEqual: equal, rejects } = require('node:assert');
const { createClient, createCluster } = require('redis');

const [clusterUrl, plainUrl] = process.argv.slice(2).map(port => `redis://127.0.0.1:${port}`);

async function json(client, key) {
  const { json } = client;
  equal(await json.set(key, '$', { name: 'Zoë', visits: 1, tags: ['a'], admin: false }), 'OK');
  equal(await json.set(key, '$.name', 'Ada', { NX: true }), null);
  equal(await json.numIncrBy(key, '$.visits', 2), [3]);
  equal(await json.arrAppend(key, '$.tags', 'b', 'c'), [3]);
  equal(await json.arrIndex(key, '$.tags', 'c'), [2]);
  equal(await json.arrPop(key, { path: '$.tags' }), ['c']);
  equal(await json.toggle(key, '$.admin'), [1]);
  equal(await json.merge(key, '$', { visits: null, city: 'Oslo' }), 'OK');
  equal(await json.type(key, { path: '$.tags' }), ['array']);
  equal(await json.objLen(key, { path: '$' }), [4]);
  equal(await json.get(key), { name: 'Zoë', tags: ['a', 'b'], admin: true, city: 'Oslo' });
  equal(await json.get(key, { path: '$.tags[?(@ != "a")]' }), ['b']);
  equal(await json.mGet([key, `${key}:absent`], '$.city'), [['Oslo'], null]);
  equal(await json.del(key, { path: '$.city' }), 1);
  await rejects(client.get(key), /WRONGTYPE/);
}

async function filters({ bf, cf }, key) {
  equal(await bf.reserve(`${key}:bf`, 0.001, 1000), 'OK');
  equal(await bf.mAdd(`${key}:bf`, ['a', 'b', 'a']), [true, true, false]);
  equal(await bf.mExists(`${key}:bf`, ['a', 'z']), [true, false]);
  equal((await bf.info(`${key}:bf`)).Capacity, 1000);
  equal(await cf.add(`${key}:cf`, 'a'), true);
  equal(await cf.addNX(`${key}:cf`, 'a'), false);
  equal(await cf.del(`${key}:cf`, 'a'), true);
  equal(await cf.exists(`${key}:cf`, 'a'), false);
}

async function sketches({ cms, topK, tDigest }, key) {
  equal(await cms.initByDim(`${key}:cms`, 100, 4), 'OK');
  equal(await cms.incrBy(`${key}:cms`, { item: 'a', incrementBy: 3 }), [3]);
  equal({ ...await cms.info(`${key}:cms`) }, { width: 100, depth: 4, count: 3 });
  equal(await topK.reserve(`${key}:topk`, 2), 'OK');
  await topK.add(`${key}:topk`, ['a', 'a', 'b']);
  equal(await topK.listWithCount(`${key}:topk`), [{ item: 'a', count: 2 }, { item: 'b', count: 1 }]);
  equal(await topK.query(`${key}:topk`, ['a', 'z']), [true, false]);
  equal(await tDigest.create(`${key}:td`), 'OK');
  equal(await tDigest.add(`${key}:td`, [1, 2, 3]), 'OK');
  equal(await tDigest.quantile(`${key}:td`, [0, 0.5, 1]), [1, 2, 3]);
  equal(await tDigest.max(`${key}:td`), 3);
}

async function main() {
  for (const RESP of [2, 3]) {
    const clients = {
      cluster: createCluster({ RESP, rootNodes: [{ url: clusterUrl }] }),
      plain: createClient({ RESP, url: plainUrl }),
    };
    for (const [name, client] of Object.entries(clients)) {
      await client.connect();
      for (const test of [json, filters, sketches]) {
        await test(client, `{${name}:${RESP}:${test.name}}`);
      }
      await client.close();
      console.log(`${name} RESP${RESP} passed`);
    }
  }
}

main().catch(error => {
  console.error(error);
  process.exit(1);
});
