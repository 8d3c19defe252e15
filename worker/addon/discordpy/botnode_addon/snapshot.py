"""Preserves a listener's argument as it was at its event.

An event may be held: another process is handling it, and it runs here only if that process dies. The library changes
its cached objects in place meanwhile. Without a snapshot, the argument "after" of a held event could show a later
event.
"""

from __future__ import annotations

import functools
from types import MemberDescriptorType
from typing import Any

from .program import LIBRARIES

# The attributes whose objects are preserved too. Any other attribute leads to the cache as it is by then, since a
# guild, for example, is too large to copy.
NESTED = frozenset(("_user", "author", "member", "message", "cached_message", "channel"))
MAX_DEPTH = 3

_UNSET = object()


class Snapshot:
    """The attributes that an object of the library had at one time. Any other kind of value is kept as it is."""

    __slots__ = ("_object", "_fields")

    def __init__(self, obj: Any, depth: int = 0) -> None:
        self._object = obj
        self._fields: dict[str, Any] = {}
        slots = slots_of(obj.__class__)
        if slots is None:
            return
        for name in (*slots, *getattr(obj, "__dict__", ())):
            value: Any = getattr(obj, name, _UNSET)
            if name in NESTED and depth < MAX_DEPTH:
                value = Snapshot(value, depth + 1)
            elif type(value) is list:
                value = value.copy()
            self._fields[name] = value

    def restore(self) -> Any:
        """Returns the object as it was.

        If it hasn't changed, that is the object itself, which then goes on following the cache. Otherwise it is a copy.
        """
        fields = {name: v.restore() if isinstance(v, Snapshot) else v for name, v in self._fields.items()}
        if all(_same(value, getattr(self._object, name, _UNSET)) for name, value in fields.items()):
            return self._object
        copy = object.__new__(type(self._object))
        for name, value in fields.items():
            if value is not _UNSET:
                object.__setattr__(copy, name, value)
        return copy


def _same(kept: Any, now: Any) -> bool:
    if kept is now:
        return True
    return type(kept) is list and kept == now


@functools.lru_cache(maxsize=None)
def slots_of(cls: type) -> tuple[str, ...] | None:
    """Returns the names of a class's slots, or None if it isn't one of the library's models."""
    if not any(base.__module__.split(".")[0] in LIBRARIES for base in cls.__mro__):
        return None
    return tuple(name for name in dir(cls) if isinstance(getattr(cls, name, None), MemberDescriptorType))
