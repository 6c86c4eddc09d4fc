// Uses both vector stores of @langchain/redis, for SearchLibrariesTest. Argument: the URL of a plain port.
import { deepStrictEqual as equal } from "node:assert";
import { FluentRedisVectorStore, Num, RedisVectorStore, Tag, Text } from "@langchain/redis";
import { createClient } from "redis";
import { embeddings, texts } from "./embeddings.mjs";

const redisClient = await createClient({ url: process.argv[2] }).connect();
const locales = ["nb-NO", "sv-SE", "nb-NO", "da-DK"];
const documents = texts.map((pageContent, i) => ({ pageContent, metadata: { locale: locales[i], year: 2020 + i } }));
const positions = (results) => results.map(([document]) => texts.indexOf(document.pageContent));

async function basicStore() {
  const customSchema = { locale: { type: "TAG" }, year: { type: "NUMERIC", SORTABLE: true } };
  const store = new RedisVectorStore(embeddings, { redisClient, indexName: "basic", customSchema });
  // The store numbers its keys by FT.INFO's count, so a stale count would overwrite a document.
  for (const document of documents) {
    await store.addDocuments([document]);
  }
  const nearest = await store.similaritySearchWithScore("cat", 4);
  equal(
    nearest.map(([{ pageContent, metadata }]) => ({ pageContent, metadata })),
    documents,
  );
  equal(
    nearest.map(([, distance]) => distance.toFixed(4)),
    ["0.0000", "0.1056", "0.2929", "1.0000"],
  );
  const filtered = async (filter) => positions(await store.similaritySearchVectorWithScoreAndMetadata([1, 0, 0], 4, filter));
  equal(await filtered({ locale: "nb-NO", year: { min: 2021 } }), [2]);
  equal(await filtered({ locale: ["sv-SE", "da-DK"] }), [1, 3]);
  await store.delete({ ids: ["0"] });
  equal(positions(await store.similaritySearchWithScore("cat", 2)), [1, 2]);
  await store.delete({ deleteAll: true });
  equal(await store.checkIndexExists(), false);
  equal(await redisClient.keys("doc:basic:*"), []);
}

async function fluentStore() {
  const customSchema = [
    { name: "locale", type: "tag" },
    { name: "year", type: "numeric" },
  ];
  const store = await FluentRedisVectorStore.fromDocuments(documents, embeddings, { redisClient, indexName: "fluent", customSchema });
  const filtered = async (filter) => positions(await store.similaritySearchWithScore("cat", 4, filter));
  equal(await store.checkIndexState(), "default");
  equal(await filtered(Tag("locale").ne("nb-NO").and(Num("year").lt(2023))), [1]);
  equal(await filtered(Tag("locale").eq("da-DK").or(Num("year").between(2020, 2021))), [0, 1, 3]);
  equal(await filtered(Text("content").eq("cat sleeps")), [0]);
  equal(await filtered(Text("content").wildcard("*wim*")), [3]);
  equal(await filtered(Text("content").fuzzy("sloops")), [0]);
}

await basicStore();
await fluentStore();
await redisClient.quit();
console.log("passed");
