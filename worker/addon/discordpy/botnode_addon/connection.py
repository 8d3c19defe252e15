"""Routes the frames of one gateway connection through the add-on."""

from __future__ import annotations

import json
import math
from asyncio.tasks import sleep  # not the one of timers.py
from functools import partial
from typing import Any, Callable

from .gateway import Gateway
from .patch import find

# How much is read at a time. For asyncio's own 256 KiB, malloc may map and unmap memory at each frame.
READ_SIZE = 64 * 1024


class Connection:
    """Takes the place of the parsers of one WebSocket, so that it also sees events that the library doesn't know."""

    def __init__(self, ws: Any, gateway: Gateway) -> None:
        self._gateway = gateway
        self._parsers = ws._discord_parsers
        self._received_message = ws.received_message
        self._reader = find(ws, "socket._reader")
        self._dispatch = ws._dispatch
        self._frame: dict[str, Any] | None = None  # the last dispatch, if the program listens to raw frames
        ws._discord_parsers = self
        ws.received_message = self._receive_frame
        ws._dispatch = self._dispatch_frame
        ws._max_heartbeat_timeout = None  # a timer for each frame, to notice what the link's end tells sooner
        if find(ws, "socket._writer.transport.max_size"):
            ws.socket._writer.transport.max_size = READ_SIZE
        if getattr(ws, "_keep_alive", None):  # it would close the connection of a program that blocks for a minute
            ws._keep_alive.heartbeat_timeout = math.inf

    def __getitem__(self, name: str) -> Callable[[Any], None]:
        return partial(self._receive, name)

    def _receive(self, name: str, data: Any) -> None:
        self._gateway.receive(name, data, partial(self._parse, name, data, self._frame))

    def _parse(self, name: str, data: Any, frame: dict[str, Any] | None) -> None:
        if frame is not None:
            self._gateway.dispatch("socket_raw_receive", json.dumps({**frame, "d": data}))
        self._gateway.dispatch("socket_event_type", name)
        parser = self._parsers.get(name)
        if parser is not None:
            parser(data)

    def _dispatch_frame(self, name: str, /, *args: Any) -> None:
        """Leaves the listeners of a dispatch's frame to _parse: the library calls them before the mode is known."""
        if name == "socket_raw_receive" and (frame := json.loads(args[0])).get("t"):
            self._frame = frame
        elif name != "socket_event_type":
            self._dispatch(name, *args)

    def _receive_frame(self, message: Any) -> Any:
        # The library reads buffered frames without a pause. The listeners of an event that has waited have to begin
        # before the next one changes their arguments.
        receiving = self._received_message(message)
        return _then_yield(receiving) if getattr(self._reader, "_buffer", True) else receiving


async def _then_yield(receiving: Any) -> None:
    await receiving
    await sleep(0)
