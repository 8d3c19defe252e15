"""Recognizes a task that has asked a server to answer only when something happens, as the reader of a queue does.

Such a read isn't loading, although it looks like a slow query.
"""

from __future__ import annotations

import asyncio
import re
import weakref
from types import FrameType
from typing import Any

from .patch import around

# The blocking commands of Redis's protocol, and how much of a write is searched for one.
_BLOCKING_REDIS = re.compile(
    rb"\*\d+\r\n\$\d+\r\n(B([LRZ]M?POP\w*|LMOVE)|[PS]?SUBSCRIBE|XREAD(GROUP)?\r\n.*\nBLOCK)\r\n", re.I | re.S)
_COMMAND_LENGTH = 300

# The readers of the connections whose last write was such a command.
_blocked: weakref.WeakSet[asyncio.StreamReader] = weakref.WeakSet()


def watch() -> None:
    """Hooks the writes to asyncio's streams."""

    @around(asyncio.StreamWriter, "write")
    def write(original: Any, writer: Any, data: Any) -> Any:
        _note_write(writer, data)
        return original(writer, data)

    @around(asyncio.StreamWriter, "writelines")
    def writelines(original: Any, writer: Any, data: Any) -> Any:
        chunks = list(data)
        _note_write(writer, chunks[0] if chunks else b"")
        return original(writer, chunks)


def _note_write(writer: Any, data: Any) -> None:
    if (writer._reader is None) or not isinstance(data, (bytes, bytearray)):
        return
    if _BLOCKING_REDIS.match(data, 0, _COMMAND_LENGTH):
        _blocked.add(writer._reader)
    else:
        _blocked.discard(writer._reader)


def is_blocking_read(frame: FrameType) -> bool:
    """Reports whether a frame waits for the answer to such a command."""
    if frame.f_globals.get("__name__") != "asyncio.streams":
        return False
    return frame.f_locals.get("self") in _blocked
