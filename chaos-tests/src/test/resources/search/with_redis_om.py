"""Uses Redis OM with hashes and with JSON, for SearchLibrariesTest. Argument: the URL of a plain port."""

import os
import sys

# The library reads this when it is imported.
os.environ["REDIS_OM_URL"] = sys.argv[1]

from redis_om import EmbeddedJsonModel, Field, HashModel, JsonModel, Migrator, NotFoundError


class Boat(HashModel):
    owner: str = Field(index=True)
    title: str = Field(index=True, full_text_search=True)
    price: int = Field(index=True, sortable=True)


class Address(EmbeddedJsonModel):
    city: str = Field(index=True)


class Harbor(JsonModel):
    berths: int = Field(index=True, sortable=True)
    services: list[str] = Field(index=True)
    address: Address


def equal(actual, expected):
    assert actual == expected, f"expected {expected!r}, but got {actual!r}"


def use_hashes():
    sloop = Boat(owner="ada@example.com", title="Wooden sailing boat", price=900).save()
    yacht = Boat(owner="Zoë Berg", title="Yacht with new sails", price=2500).save()
    trawler = Boat(owner="Zoë Berg", title="Fishing trawler", price=40000).save()
    equal(Boat.find(Boat.owner == "ada@example.com").all(), [sloop])
    equal(Boat.find((Boat.owner == "Zoë Berg") & (Boat.price < 3000)).all(), [yacht])
    equal(Boat.find(Boat.title % "sail").sort_by("-price").all(), [yacht, sloop])
    equal(Boat.find(~(Boat.price < 3000) | (Boat.price == 900)).sort_by("price").all(), [sloop, trawler])
    equal(Boat.find().sort_by("price").all(batch_size=2), [sloop, yacht, trawler])

    sloop.update(price=50000)
    equal(Boat.find().sort_by("-price").first(), sloop)
    Boat.find(Boat.owner == "Zoë Berg").delete()
    equal(Boat.find().count(), 1)
    try:
        Boat.find(Boat.title % "trawler").first()
    except NotFoundError:
        return
    raise AssertionError("a deleted boat was found")


def use_json():
    oslo = Harbor(berths=300, services=["fuel", "crane"], address=Address(city="Oslo"))
    bergen = Harbor(berths=120, services=["fuel"], address=Address(city="Bergen"))
    Harbor.add([oslo, bergen])
    equal(Harbor.find(Harbor.address.city == "Bergen").all(), [bergen])
    equal(Harbor.find(Harbor.services << ["crane"]).all(), [oslo])
    equal(Harbor.find(Harbor.berths > 100).sort_by("berths").all(), [bergen, oslo])


Migrator().run()
use_hashes()
use_json()
print("passed")
