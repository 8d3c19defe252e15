"""Makes sure that on_guild_join is called before on_guild_remove for the same guild.

The library calls on_guild_join only when it has got the guild's members. When the botnode node replays the events that
the bot has missed, the bot may have left the guild again by then. The members never come, and on_guild_join would be
called at the end of a timeout, after on_guild_remove.
"""

from __future__ import annotations

import asyncio
from contextvars import copy_context
from typing import Any, Callable

from .events import Event, current


class Joins:
    """The guilds that one client has joined, and whose members the library is still waiting for."""

    def __init__(self, state: Any, muted: Event) -> None:
        """muted is an event in whose context no listener is called."""
        self._state = state
        self._muted = muted
        # By the task that waits: the guild's id, and a function that calls the guild's listeners.
        self._waiting: dict[Any, tuple[int, Callable[[], Any]]] = {}
        self._chunk_and_dispatch = state._chunk_and_dispatch
        state._chunk_and_dispatch = self._join

    def leave(self, guild_id: int) -> None:
        """Ends the wait for a guild that is about to be removed, and calls its listeners now."""
        for task in [task for task, (waits_for, _) in self._waiting.items() if waits_for == guild_id]:
            self._announce(task)
            task.cancel()
            self._state._chunk_requests.pop(guild_id, None)  # or a later join would wait for the same answer

    async def _join(self, guild: Any, unavailable: bool | None) -> None:
        """Replaces the library's coroutine that waits for a guild's members and then calls the listeners."""
        task = asyncio.current_task()
        name = "guild_available" if unavailable is False else "guild_join"
        context = copy_context()
        self._waiting[task] = guild.id, lambda: context.run(self._state.dispatch, name, guild)
        # The library's own call of the listeners is muted. Cancelling the task wouldn't surely prevent it, since
        # wait_for may ignore a cancellation.
        current.set(self._muted)
        await self._chunk_and_dispatch(guild, unavailable)
        self._announce(task)

    def _announce(self, task: Any) -> None:
        """Calls the listeners for the guild that a task waits for, unless that has been done."""
        if waiting := self._waiting.pop(task, None):
            _, call_listeners = waiting
            call_listeners()
