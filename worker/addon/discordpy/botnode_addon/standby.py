"""Holds back the program's own start while this process is a standby.

A standby is a spare process of the bot that has logged in, and waits to take over if the active process dies. Its
on_ready listeners and its loops must not run until the botnode node makes it active.
"""

from __future__ import annotations

import asyncio
from typing import Callable

from . import databases
from .link import Link


class Standby:
    """Keeps the calls that wait for this process to become active."""

    def __init__(self, link: Link) -> None:
        self._link = link
        self._calls: list[tuple[asyncio.AbstractEventLoop, Callable[[], object]]] = []

    def when_active(self, call: Callable[[], object]) -> None:
        """Makes a call now. In a standby, it makes the call when the process becomes active."""
        if self._link.standby:
            self._calls.append((asyncio.get_running_loop(), call))
        else:
            call()

    async def wait(self) -> None:
        """Returns when the process is active. It opens the link first, since only the node knows whether it is."""
        self._link.open()
        active = asyncio.Event()
        self.when_active(active.set)
        await active.wait()

    def promote(self) -> None:
        """Makes this process active, and makes the calls that have waited.

        The calls of the running event loop are made at once, so that they come before the next event.
        """
        self._link.standby = False
        databases.stop_watching()
        calls = self._calls
        self._calls = []
        for loop, call in calls:
            if loop is asyncio.get_running_loop():
                call()
            elif not loop.is_closed():
                loop.call_soon_threadsafe(call)
