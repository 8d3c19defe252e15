"""Routes the frames of one of the library's gateway connections through the add-on.

The connection goes to the botnode node, which marks each event with a mode: to be run, or only to update the cache.
gateway.py acts on that mode, and so has to see each event before the library does.
"""

from __future__ import annotations

import json
import math
from asyncio.tasks import sleep  # the original, and not the replacement in timers.py
from functools import partial
from typing import Any, Callable

from .events import MUTE
from .gateway import Gateway
from .patch import find

# How many bytes are read at a time. With asyncio's own 256 KiB, malloc may map and unmap memory at each frame.
READ_SIZE = 64 * 1024


class Connection:
    """Takes the place of the dict of parsers in one WebSocket of the library.

    As that dict, it is asked for the parser of every event, even of those that the library doesn't know.
    """

    def __init__(self, ws: Any, gateway: Gateway) -> None:
        self._gateway = gateway
        self._parsers = ws._discord_parsers
        self._received_message = ws.received_message
        self._reader = find(ws, "socket._reader")
        self._dispatch = ws._dispatch
        self._frame: dict[str, Any] | None = None  # the last event's frame, if the program listens to raw frames
        self._is_muted_message = False  # the last frame was a message that only goes into the cache
        ws._discord_parsers = self
        ws.received_message = self._receive_frame
        ws._dispatch = self._dispatch_frame
        # This timeout would set a timer for each frame. It isn't needed, since the process ends anyway when its link to
        # the node does.
        ws._max_heartbeat_timeout = None
        if find(ws, "socket._writer.transport.max_size"):
            ws.socket._writer.transport.max_size = READ_SIZE
        # The library would close the connection of a program that blocks its event loop for a minute.
        if getattr(ws, "_keep_alive", None):
            ws._keep_alive.heartbeat_timeout = math.inf

    def __getitem__(self, name: str) -> Callable[[Any], None]:
        return partial(self._receive, name)

    def _receive(self, name: str, data: Any) -> None:
        self._is_muted_message = name == "MESSAGE_CREATE" and data.get("botnode", {}).get("mode") == MUTE
        self._gateway.receive(name, data, partial(self._parse, name, data, self._frame))

    def _parse(self, name: str, data: Any, frame: dict[str, Any] | None) -> None:
        """Hands an event to the library, and to the listeners of raw frames."""
        if frame is not None:
            self._gateway.dispatch("socket_raw_receive", json.dumps({**frame, "d": data}))
        self._gateway.dispatch("socket_event_type", name)
        parser = self._parsers.get(name)
        if parser is not None:
            parser(data)

    def _dispatch_frame(self, name: str, /, *args: Any) -> None:
        """Holds back the calls of the listeners of raw frames for an event, which _parse makes later.

        The library would call them before the add-on has read the event's mode.
        """
        if name == "socket_raw_receive" and (frame := json.loads(args[0])).get("t"):
            self._frame = frame
        elif name != "socket_event_type":
            self._dispatch(name, *args)

    def _receive_frame(self, message: Any) -> Any:
        # The library reads buffered frames without yielding to the event loop. So it is made to yield after each such
        # frame, for the event's listeners to begin before the next event changes their arguments.
        receiving = self._received_message(message)
        return self._then_yield(receiving) if getattr(self._reader, "_buffer", True) else receiving

    async def _then_yield(self, receiving: Any) -> None:
        self._is_muted_message = False
        await receiving
        # A muted message has no listeners. A new process gets thousands of them, and users wait meanwhile.
        if not self._is_muted_message:
            await sleep(0)
