"""Ends the library's wait for guilds after a login as soon as the last guild has come, so that the bot starts sooner.

The library reads its first guilds from a queue, and takes two seconds of silence for their end. The botnode node always
sends each guild that READY lists, so the end is known without waiting. If the queue isn't where it is expected, the
library waits as usual.
"""

from __future__ import annotations

import asyncio
from typing import Any

_END = object()


class FirstGuilds:
    """The guilds that one client still waits for."""

    def __init__(self, state: Any) -> None:
        self._state = state
        # For each queue, what is still missing: the ids of guilds, as strings, and the numbers of the shards that
        # haven't had their READY.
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
        """Takes note of a guild that the library has parsed, whether available or not, or of a shard's READY."""
        for queue, missing in list(self._missing.items()):
            missing.discard(what)
            if not missing:
                del self._missing[queue]
                queue.put_nowait(_END)


def _time_out_at_end(queue: Any) -> None:
    """Makes a queue raise the timeout that the library waits for when it comes to _END.

    The hook is on get_nowait, which get calls last. With eager tasks, the library's first get has begun already.
    """
    get_nowait = queue.get_nowait

    def get_guild() -> Any:
        guild = get_nowait()
        if guild is _END:
            raise asyncio.TimeoutError
        return guild

    queue.get_nowait = get_guild
