"""Announces a guild that the bot has joined before it announces that the bot has left it.

The library calls on_guild_join when it has got the guild's members. In a replay the guild may be gone by then, and the
call would come after on_guild_remove, at the end of a timeout.
"""

from __future__ import annotations

import asyncio
from contextvars import copy_context
from typing import Any, Callable

from .events import Event, current


class Joins:
    """The joined guilds of one client that wait for their members."""

    def __init__(self, state: Any, muted: Event) -> None:
        self._state = state
        self._muted = muted
        self._waiting: dict[Any, tuple[int, Callable[[], Any]]] = {}  # by task: the guild's id, and the announcement
        self._chunk_and_dispatch = state._chunk_and_dispatch
        state._chunk_and_dispatch = self._join

    def leave(self, guild_id: int) -> None:
        """Ends the wait for a guild that is about to be removed."""
        for task in [task for task, (waits_for, _) in self._waiting.items() if waits_for == guild_id]:
            self._announce(task)
            task.cancel()
            self._state._chunk_requests.pop(guild_id, None)  # or a later join would wait for the same answer

    async def _join(self, guild: Any, unavailable: bool | None) -> None:
        task = asyncio.current_task()
        name = "guild_available" if unavailable is False else "guild_join"
        context = copy_context()
        self._waiting[task] = guild.id, lambda: context.run(self._state.dispatch, name, guild)
        current.set(self._muted)  # the library's own announcement can't be withdrawn: wait_for may ignore a cancel
        await self._chunk_and_dispatch(guild, unavailable)
        self._announce(task)

    def _announce(self, task: Any) -> None:
        if waiting := self._waiting.pop(task, None):
            waiting[1]()
