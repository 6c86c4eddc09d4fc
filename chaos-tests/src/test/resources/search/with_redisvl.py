"""Uses RedisVL's index, queries, cache and message history, for SearchLibrariesTest. Argument: the URL of a plain port."""

import sys

from redisvl.extensions.cache.llm import SemanticCache
from redisvl.extensions.message_history import SemanticMessageHistory
from redisvl.index import SearchIndex
from redisvl.query import CountQuery, FilterQuery, HybridQuery, TextQuery, VectorQuery, VectorRangeQuery
from redisvl.query.filter import Num, Tag
from redisvl.redis.utils import array_to_buffer
from redisvl.utils.vectorize import CustomVectorizer

URL = sys.argv[1]

# In order of their cosine distance from "cat": 0, 0.1056, 0.2929 and 1.
TEXTS = ["the cat sleeps", "a cat and a cat chase a dog", "the dog and the cat", "a fish swims"]


def embed(text, **_):
    """A local embedding model: a text's vector has the counts of three words."""
    return [text.split().count(animal) + 0.0001 for animal in ("cat", "dog", "fish")]


def equal(actual, expected):
    assert actual == expected, f"expected {expected!r}, but got {actual!r}"


def use_index(storage):
    vector = {"dims": 3, "algorithm": "hnsw", "distance_metric": "cosine", "datatype": "float32"}
    schema = {
        "index": {"name": f"vl-{storage}", "prefix": f"vl-{storage}", "storage_type": storage},
        "fields": [
            {"name": "text", "type": "text"},
            {"name": "owner", "type": "tag"},
            {"name": "position", "type": "numeric"},
            {"name": "embedding", "type": "vector", "attrs": vector},
        ],
    }
    index = SearchIndex.from_dict(schema, redis_url=URL)
    index.create(overwrite=True, drop=True)
    encode = (lambda values: array_to_buffer(values, "float32")) if storage == "hash" else list
    index.load({"text": text, "owner": f"user-{i}", "position": i, "embedding": encode(embed(text))} for i, text in enumerate(TEXTS))

    def finds(query, *positions):
        equal([row["text"] for row in index.query(query)], [TEXTS[i] for i in positions])

    cat = {"vector": embed("cat"), "vector_field_name": "embedding", "return_fields": ["text"]}
    finds(VectorQuery(**cat, num_results=3), 0, 1, 2)
    finds(VectorQuery(**cat, filter_expression=(Num("position") > 0) & (Tag("owner") != "user-2")), 1, 3)
    finds(VectorRangeQuery(**cat, distance_threshold=0.2), 0, 1)
    finds(TextQuery("swimming", "text", stopwords=None, return_fields=["text"]), 3)
    hybrid = {"combination_method": "LINEAR", "linear_alpha": 0.5, "stopwords": None, "return_fields": ["text"], "num_results": 2}
    finds(HybridQuery("chase", "text", embed("cat"), "embedding", **hybrid), 1, 0)

    # Each operator adds a level of parentheses.
    owners = Tag("owner") == "user-2"
    for i in range(3, 73):
        owners |= Tag("owner") == f"user-{i}"
    equal(index.query(CountQuery(owners)), 2)

    pages = index.paginate(FilterQuery(return_fields=["text"], sort_by="position"), page_size=3)
    equal([[row["text"] for row in page] for page in pages], [TEXTS[:3], TEXTS[3:]])
    equal(sorted(SearchIndex.from_existing(index.name, redis_url=URL).schema.field_names), sorted(index.schema.field_names))
    index.delete(drop=True)
    equal((index.exists(), index.client.keys(f"vl-{storage}*")), (False, []))


def use_extensions():
    options = {"vectorizer": CustomVectorizer(embed), "distance_threshold": 0.05, "redis_url": URL}
    cache = SemanticCache("vl-cache", ttl=3600, **options)
    cache.store("what does a cat eat", "fish")
    equal([hit["response"] for hit in cache.check("food for a cat")], ["fish"])
    equal(cache.check("food for a dog"), [])
    cache.delete()

    history = SemanticMessageHistory("vl-history", **options)
    for text in TEXTS:
        history.add_message({"role": "user", "content": text})
    equal(history.get_recent(top_k=2, as_text=True), TEXTS[2:])
    equal(history.get_relevant("fish", as_text=True), TEXTS[3:])
    history.delete()


use_index("hash")
use_index("json")
use_extensions()
print("passed")
