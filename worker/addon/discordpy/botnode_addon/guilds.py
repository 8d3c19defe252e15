"""Ends the library's wait for guilds when the last one has come.

The library reads its first guilds from a queue, and takes two seconds of silence for their end. A node sends each guild
that READY lists, so the end is known. If the queue isn't where it is expected, the library waits as ever.
"""

from __future__ import annotations

import asyncio
from typing import Any

_END = object()


class FirstGuilds:
    """The guilds that one client still waits for."""

    def __init__(self, state: Any) -> None:
        self._state = state
        # For each queue the ids of guilds, as strings, and the numbers of shards that haven't had their READY.
        self._missing: dict[Any, set[str | int]] = {}

    def announced(self, shard: int, ready: dict[str, Any]) -> None:
        """Takes note of a READY that the library has parsed."""
        # discord.py has a queue for each shard, and its forks have one for all.
        own = getattr(self._state, "_ready_states", {}).get(shard)
        queue = own or getattr(self._state, "_ready_state", None)
        if not isinstance(queue, asyncio.Queue):
            return
        if queue not in self._missing:
            self._missing[queue] = set(() if own else getattr(self._state, "shard_ids", ()))
            _time_out_at_end(queue)
        self._missing[queue].update(guild["id"] for guild in ready["guilds"])
        self.arrived(shard)

    def arrived(self, what: str | int) -> None:
        """Takes note of a guild that the library has parsed, whether available or not."""
        for queue, missing in list(self._missing.items()):
            missing.discard(what)
            if not missing:
                del self._missing[queue]
                queue.put_nowait(_END)


def _time_out_at_end(queue: Any) -> None:
    """Hooks get_nowait, with which get ends: with eager tasks, the library's first get has begun already."""
    get_nowait = queue.get_nowait

    def get_guild() -> Any:
        guild = get_nowait()
        if guild is _END:
            raise asyncio.TimeoutError
        return guild

    queue.get_nowait = get_guild
