"""What the Python bots that dump their caches have in common: see ../cache_test.go."""

import array
import collections.abc
import datetime
import enum
import json
import os
import pathlib
import types

CALLS = pathlib.Path(os.environ["CALLS"])
ANSWER = f"{CALLS.stem} {os.getpid()};"
INTENTS = int(os.environ["INTENTS"])
DISCORD_URL = os.environ.get("DISCORD_URL")

# These are the library's machinery, a payload, or what is dumped in another place.
LINKS = {"_state", "_http", "data", "_raw_data",
         "app", "_app", "guild", "_guild", "message", "_message", "_parent", "_stored"}


def record_ready():
    with CALLS.open("a") as calls:
        calls.write(f"{os.getpid()} 0 ready 0 []\n")


def write(cache):
    CALLS.with_suffix(".cache").write_text(json.dumps(plain(cache)))


def plain(value, parents=()):
    """Returns an object's attributes as JSON values. A channel inside another object is only named, and so is a person
    inside a message, who may be as then or as now."""
    if isinstance(value, (enum.Enum, datetime.date, datetime.timedelta)) or "_EnumValue" in type(value).__name__:
        return repr(value)
    if value is None or isinstance(value, (str, int, float)):
        return value
    if any(value is parent for parent in parents):
        return None
    parents = (*parents, value)
    if isinstance(value, collections.abc.Mapping):
        return {str(key): plain(field, parents) for key, field in value.items()}
    if isinstance(value, (list, tuple, set, frozenset, array.array, collections.deque)):
        return [plain(element, parents) for element in value]
    fields = {"class": type(value).__name__}
    if hasattr(value, "discriminator") and any(type(parent).__name__ == "Message" for parent in parents):
        # A Member in place of a User does no harm, so only the lack of one is marked.
        return {"id": value.id, "is_no_member": None if hasattr(value, "roles") else True}
    for name in attributes(value):
        field = getattr(value, name, None)
        if name == "channel":
            fields[name] = getattr(field, "id", None)
        elif name not in LINKS and not name.startswith(("_cs_", "__")):  # _cs_ marks what a property has computed
            fields[name] = plain(field, parents)
    return fields


def attributes(value):
    kind = type(value)
    slots = [name for name in dir(kind) if isinstance(getattr(kind, name, None), types.MemberDescriptorType)]
    return [*slots, *getattr(value, "__dict__", ())]
