"""Uses the search commands of redis-py, for SearchLibrariesTest. Arguments: the URLs of a plain port and of a cluster port."""

import struct
import sys

import redis
from redis.commands.search import reducers
from redis.commands.search.aggregation import AggregateRequest
from redis.commands.search.field import NumericField, TagField, TextField, VectorField
from redis.commands.search.index_definition import IndexDefinition, IndexType
from redis.commands.search.query import Query

PLANE = {"TYPE": "FLOAT32", "DIM": 2, "DISTANCE_METRIC": "L2"}


def equal(actual, expected):
    assert actual == expected, f"expected {expected!r}, but got {actual!r}"


def ids(index, query, **parameters):
    return [document.id for document in index.search(query, query_params=parameters or None).docs]


def nearest(index, vector):
    return ids(index, Query("*=>[KNN 2 @v $q AS distance]").sort_by("distance").no_content(), q=vector)


def use_hashes(client):
    index = client.ft("py-boats")
    fields = [TextField("title"), TagField("port"), NumericField("price"), VectorField("v", "HNSW", PLANE)]
    index.create_index(fields, definition=IndexDefinition(prefix=["py-boat:"]))
    boats = {
        "a": {"title": "An old wooden sailing boat with a new mast", "port": "Oslo", "price": 900, "v": struct.pack("<2f", 0, 1)},
        "b": {"title": "Boat boat boat", "port": "Oslo", "price": 2500, "v": struct.pack("<2f", 1, 0), "year": 1999},
        # Any eight bytes are a vector, even if its distances overflow a float.
        "c": {"title": "Fishing trawler", "port": "Bergen", "price": 40000, "v": "aaaaaaaa"},
    }
    for name, boat in boats.items():
        client.hset(f"py-boat:{name}", mapping=boat)

    equal(ids(index, "sail @port:{oslo} @price:[0 1000]"), ["py-boat:a"])
    equal(ids(index, Query("*").sort_by("price", asc=False).paging(1, 2)), ["py-boat:b", "py-boat:a"])
    equal(nearest(index, struct.pack("<2f", 1, 0)), ["py-boat:b", "py-boat:a"])
    equal(nearest(index, "aaaaaaaa")[0], "py-boat:c")
    equal(ids(index, "boa*"), ["py-boat:b", "py-boat:a"])
    equal([ids(index, Query("wooden boat").slop(slop).in_order()) for slop in (0, 1)], [[], ["py-boat:a"]])
    equal(index.search(Query("trawler").return_field("title").highlight()).docs[0].title, "Fishing <b>trawler</b>")
    equal(len(index.aggregate(AggregateRequest("boat").add_scores()).rows), 2)
    by_port = AggregateRequest("*").group_by("@port", reducers.sum("@price").alias("total")).sort_by("@total")
    equal(index.aggregate(by_port).rows, [["port", "Oslo", "total", "3400"], ["port", "Bergen", "total", "40000"]])

    page = index.aggregate(AggregateRequest("*").load("@price").cursor(count=2))
    equal(len(page.rows) + len(index.aggregate(page.cursor).rows), 3)

    index.alter_schema_add([NumericField("year")])
    equal(ids(index, "@year:[1990 2000]"), ["py-boat:b"])

    index.dropindex(delete_documents=True)
    equal([client.exists(f"py-boat:{name}") for name in boats], [0, 0, 0])


def use_json(client):
    index = client.ft("py-notes")
    definition = IndexDefinition(prefix=["py-note:"], index_type=IndexType.JSON)
    index.create_index([VectorField("$.chunks[*].v", "FLAT", PLANE, as_name="v")], definition=definition)
    client.json().set("py-note:a", "$", {"chunks": [{"v": [2, 2]}]})
    client.json().set("py-note:b", "$", {"chunks": [{"v": [9, 9]}, {"v": [1, 1]}]})
    equal(nearest(index, struct.pack("<2f", 0, 0)), ["py-note:b", "py-note:a"])
    index.dropindex(delete_documents=True)


def use_transaction(client):
    """The default pipeline wraps its commands in MULTI."""
    client.ft("py-jobs").create_index([TextField("name")], definition=IndexDefinition(prefix=["py-job:"]))
    pipeline = client.pipeline()
    pipeline.hset("py-job:1", "name", "paint the hull")
    pipeline.ft("py-jobs").search(Query("hull").no_content())
    equal(pipeline.execute(), [1, [1, "py-job:1"]])
    client.ft("py-jobs").dropindex(delete_documents=True)


plain = redis.Redis.from_url(sys.argv[1], decode_responses=True)
for each in (plain, redis.RedisCluster.from_url(sys.argv[2], decode_responses=True)):
    use_hashes(each)
    use_json(each)
use_transaction(plain)
print("passed")
