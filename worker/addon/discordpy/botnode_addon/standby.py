"""Holds a program's start back while its copy is a standby."""

from __future__ import annotations

import asyncio
from typing import Callable

from . import databases
from .link import Link


class Standby:
    """What waits for this process to become active."""

    def __init__(self, link: Link) -> None:
        self._link = link
        self._calls: list[tuple[asyncio.AbstractEventLoop, Callable[[], object]]] = []

    def when_active(self, call: Callable[[], object]) -> None:
        """Makes a call now, or in a standby at its promotion."""
        if self._link.standby:
            self._calls.append((asyncio.get_running_loop(), call))
        else:
            call()

    async def wait(self) -> None:
        """Returns when the process is active. Only the node's welcome says whether it is."""
        self._link.open()
        active = asyncio.Event()
        self.when_active(active.set)
        await active.wait()

    def promote(self) -> None:
        """Makes the calls that have waited. Those of this event loop come before the next event."""
        self._link.standby = False
        databases.stop_watching()
        calls, self._calls = self._calls, []
        for loop, call in calls:
            if loop is asyncio.get_running_loop():
                call()
            elif not loop.is_closed():
                loop.call_soon_threadsafe(call)
