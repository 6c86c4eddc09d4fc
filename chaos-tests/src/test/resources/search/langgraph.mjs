// Uses LangGraph's checkpointer and store, for SearchLibrariesTest. Argument: the URL of a plain port.
import { deepStrictEqual as equal } from "node:assert";
import { Annotation, Command, interrupt, START, StateGraph } from "@langchain/langgraph";
import { RedisSaver } from "@langchain/langgraph-checkpoint-redis";
import { RedisStore } from "@langchain/langgraph-checkpoint-redis/store";
import { createClient } from "redis";
import { embeddings, texts } from "./embeddings.mjs";

const url = process.argv[2];
const client = await createClient({ url }).connect();
const thread = (id) => ({ configurable: { thread_id: id } });

function approvalGraph(checkpointer) {
  return new StateGraph(Annotation.Root({ log: Annotation({ reducer: (a, b) => a.concat(b), default: () => [] }) }))
    .addNode("draft", () => ({ log: ["drafted"] }))
    .addNode("review", () => ({ log: [interrupt("approve?")] }))
    .addEdge(START, "draft")
    .addEdge("draft", "review")
    .compile({ checkpointer });
}

async function steps(checkpoints) {
  const found = [];
  for await (const checkpoint of checkpoints) {
    found.push(checkpoint.metadata.step);
  }
  return found;
}

async function resumeThread() {
  const first = await RedisSaver.fromUrl(url);
  await approvalGraph(first).invoke({ log: ["one"] }, thread("order-1"));
  await approvalGraph(first).invoke({ log: ["two"] }, thread("order-2"));
  await first.end();

  const saver = await RedisSaver.fromUrl(url);
  const graph = approvalGraph(saver);
  equal((await graph.getState(thread("order-1"))).next, ["review"]);
  equal(await graph.invoke(new Command({ resume: "approved" }), thread("order-1")), { log: ["one", "drafted", "approved"] });
  equal(await steps(graph.getStateHistory(thread("order-1"))), [2, 1, 0, -1]);
  equal(await steps(saver.list(thread("order-1"), { filter: { source: "loop" }, limit: 2 })), [2, 1]);
  equal(await steps(saver.list(null, { filter: { step: 2 } })), [2]);
  // Without an index the saver falls back to KEYS, so check that it has the checkpoints.
  equal((await client.ft.search("checkpoints", "@thread_id:{order\\-1}")).total, 4);
  await saver.deleteThread("order-1");
  equal(await steps(saver.list(null, { filter: { step: 2 } })), []);
  equal((await graph.getState(thread("order-2"))).values, { log: ["two", "drafted"] });
  await saver.end();
}

async function memories() {
  const store = await RedisStore.fromConnString(url, { index: { dims: 3, embed: embeddings } });
  const namespace = ["users", "ada-1"];
  const keys = (items) => items.map((item) => item.key);
  for (const [i, text] of texts.entries()) {
    // A put finds the previous version by a search, so a stale index would leave both.
    await store.put(namespace, `note:${i}`, { text: "dog" });
    await store.put(namespace, `note:${i}`, { text });
  }
  await store.put(["teams", "red"], "note:0", { text: "cat" });
  equal({ ...(await store.get(namespace, "note:0")).value }, { text: texts[0] });
  equal(keys(await store.search(namespace)), ["note:3", "note:2", "note:1", "note:0"]);
  const nearest = await store.search(["users"], { query: "cat", limit: 3 });
  equal(keys(nearest), ["note:0", "note:1", "note:2"]);
  equal(nearest[2].score.toFixed(4), "0.8536");
  equal(await store.listNamespaces(), [["teams", "red"], namespace]);
  await store.delete(namespace, "note:0");
  equal(await store.get(namespace, "note:0"), null);
  const { totalDocuments, vectorDocuments, indexInfo } = await store.getStatistics();
  equal([totalDocuments, vectorDocuments, Number(indexInfo.numDocs)], [4, 4, 4]);
  await store.close();
}

await resumeThread();
await memories();
await client.quit();
console.log("passed");
