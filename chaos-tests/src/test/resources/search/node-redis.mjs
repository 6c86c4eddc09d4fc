// Uses node-redis's search API, for SearchLibrariesTest. Arguments: the URLs of a plain port and a cluster port.
import { deepStrictEqual as equal, rejects } from "node:assert";
import { createClient, createCluster } from "redis";

const [plainUrl, clusterUrl] = process.argv.slice(2);
const prices = [...Array(30).keys()];
const vector = (...components) => Buffer.from(new Float32Array(components).buffer);
const rows = (result) => result.documents.map(({ id, value }) => ({ id, ...value }));

async function create(client) {
  const schema = {
    title: "TEXT",
    color: "TAG",
    price: { type: "NUMERIC", SORTABLE: true },
    position: { type: "VECTOR", ALGORITHM: "FLAT", TYPE: "FLOAT32", DIM: 2, DISTANCE_METRIC: "L2" },
  };
  equal(await client.ft.create("items", schema, { PREFIX: "item:" }), "OK");
  await rejects(client.ft.create("items", schema), /Index already exists/);
  for (const price of prices) {
    const title = price % 10 ? "Wool socks" : "Running shoes";
    await client.hSet(`item:${price}`, { title, color: price % 2 ? "blue" : "red", price, position: vector(price, 0) });
    equal((await client.ft.search("items", "*", { LIMIT: { from: 0, size: 0 } })).total, price + 1);
  }
}

async function search({ ft }) {
  const page = await ft.search("items", "@color:{red} @price:[(10 +inf]", {
    SORTBY: { BY: "price", DIRECTION: "DESC" },
    LIMIT: { from: 1, size: 2 },
    RETURN: "price",
  });
  equal(page.total, 9);
  equal(rows(page), [
    { id: "item:26", price: "26" },
    { id: "item:24", price: "24" },
  ]);
  equal((await ft.searchNoContent("items", "run", { SORTBY: "price" })).documents, ["item:0", "item:10", "item:20"]);
  const nearest = await ft.search("items", "@color:{blue}=>[KNN 2 @position $target AS distance]", {
    PARAMS: { target: vector(7.5, 0) },
    RETURN: "distance",
  });
  equal(rows(nearest), [
    { id: "item:7", distance: "0.25" },
    { id: "item:9", distance: "2.25" },
  ]);
}

async function aggregate({ ft }) {
  const { results } = await ft.aggregate("items", "*", {
    STEPS: [
      { type: "GROUPBY", properties: "@color", REDUCE: { type: "SUM", property: "@price", AS: "sum" } },
      { type: "APPLY", expression: "@sum / 2", AS: "half" },
      { type: "SORTBY", BY: "@color" },
    ],
  });
  equal(
    results.map((row) => `${row.color} ${row.sum} ${row.half}`),
    ["blue 225 112.5", "red 210 105"],
  );
  let batch = await ft.aggregateWithCursor("items", "*", { LOAD: "@price", COUNT: 4 });
  const all = [...batch.results];
  equal(all.length, 4);
  while (Number(batch.cursor) !== 0) {
    batch = await ft.cursorRead("items", batch.cursor);
    all.push(...batch.results);
  }
  equal(
    all.map((row) => Number(row.price)).sort((a, b) => a - b),
    prices,
  );
}

async function describeAndDrop(client) {
  const { ft } = client;
  await client.hSet("item:invalid", "price", "free");
  equal(await ft.aliasAdd("catalog", "items"), "OK");
  const info = await ft.info("catalog");
  equal([info.index_name, Number(info.num_docs), Number(info.hash_indexing_failures)], ["items", 30, 1]);
  equal(
    info.attributes.map((field) => field.type),
    ["TEXT", "TAG", "NUMERIC", "VECTOR"],
  );
  equal((await ft.tagVals("items", "color")).sort(), ["blue", "red"]);
  equal((await ft._list()).includes("items"), true);
  equal(await ft.dropIndex("items", { DD: true }), "OK");
  equal(await client.exists("item:7"), 0);
  await rejects(ft.info("catalog"), /Unknown index name/);
}

for (const RESP of [2, 3]) {
  const clients = { plain: createClient({ RESP, url: plainUrl }), cluster: createCluster({ RESP, rootNodes: [{ url: clusterUrl }] }) };
  for (const [port, client] of Object.entries(clients)) {
    console.log(`${port} port, RESP${RESP}`);
    await client.connect();
    for (const test of [create, search, aggregate, describeAndDrop]) {
      await test(client);
    }
    await client.close();
  }
}
console.log("passed");
