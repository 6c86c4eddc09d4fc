// Uses redis-om with hashes and with JSON, for SearchLibrariesTest. Argument: the URL of a plain port.
import { deepStrictEqual as equal, rejects } from "node:assert";
import { createClient } from "redis";
import { EntityId, Repository, Schema } from "redis-om";

const client = await createClient({ url: process.argv[2] }).connect();
const fields = {
  owner: { type: "string" },
  title: { type: "text", sortable: true, weight: 2 },
  price: { type: "number", sortable: true },
  sold: { type: "boolean" },
  listed: { type: "date" },
  labels: { type: "string[]" },
  harbor: { type: "point" },
};
const oslo = { longitude: 10.75, latitude: 59.91 };
const bergen = { longitude: 5.32, latitude: 60.39 };
const boats = {
  a: { owner: "ada@example.com", title: "Wooden sailing boat", price: 900, sold: false, labels: ["old", "sail"], harbor: oslo },
  b: { owner: "Zoë Berg", title: "Boat for sailing", price: 2500.5, sold: true, labels: ["sail"], harbor: bergen },
  c: { owner: "Zoë Berg", title: "Fishing trawler", price: 40000, sold: false, labels: ["motor"], listed: new Date("2024-05-01") },
};

async function query(repository) {
  const where = (field) => repository.search().where(field);
  const finds = async (search, ids) => equal((await search.return.allIds()).sort(), ids, search.query);
  await finds(where("owner").eq("ada@example.com"), ["a"]);
  await finds(where("owner").eq("zoë berg").and("sold").false(), ["c"]);
  await finds(where("price").gt(2500.5).or("labels").contains("old"), ["a", "c"]);
  await finds(where("price").not.between(1000, 3000), ["a", "c"]);
  await finds(where("labels").containsOneOf("old", "motor"), ["a", "c"]);
  await finds(where("listed").after(new Date("2024-01-01")), ["c"]);
  await finds(where("title").matches("sail boats"), ["a", "b"]);
  await finds(where("title").matches("traw*"), ["c"]);
  await finds(where("title").matchesExactly("sailing boat"), ["a"]);
  await finds(where("title").matches("woodan", { fuzzyMatching: true, levenshteinDistance: 1 }), ["a"]);
  await finds(
    where("harbor").inRadius((circle) => circle.origin(10.7, 59.9).radius(20).kilometers),
    ["a"],
  );
  equal(await repository.search().sortAscending("title").return.allIds({ pageSize: 2 }), ["b", "c", "a"]);
  const dearest = await repository.search().return.max("price");
  equal(dearest[EntityId], "c");
  equal(Object.fromEntries(Object.entries(dearest)), boats.c);
}

for (const dataStructure of ["HASH", "JSON"]) {
  const open = (schema) => new Repository(new Schema(`boat-${dataStructure}`, schema, { dataStructure }), client);
  await open({ owner: fields.owner }).createIndex();
  const repository = open(fields);
  for (const [id, boat] of Object.entries(boats)) {
    await repository.save(id, boat);
  }
  // The schema has changed, so this replaces the index.
  await repository.createIndex();
  await query(repository);
  await repository.save("a", { ...boats.a, sold: true });
  await repository.remove("b");
  equal(await repository.search().where("sold").true().return.allIds(), ["a"]);
  equal(await repository.search().return.count(), 2);
  await repository.dropIndex();
  await rejects(repository.search().return.count(), /no such index/);
}
await client.quit();
console.log("passed");
