"""Confirms to a process that is stopping that it has left its voice channels.

At a disconnect, voice clients wait for Discord's event that the bot has left. A process that is stopping gets no more
events, and would wait until it is killed.
"""

from __future__ import annotations

import asyncio
import contextlib
import contextvars
from typing import Any

from .link import Link
from .patch import around, find


def confirm_departures(websocket: type, link: Link) -> None:
    """Hooks the method with which the library's class of gateway connections joins and leaves voice channels."""
    async def voice_state(send: Any, ws: Any, guild_id: int, channel_id: int | None, *args: Any, **kwargs: Any) -> None:
        if channel_id is not None or not link.stopping:
            await send(ws, guild_id, channel_id, *args, **kwargs)
            return
        with contextlib.suppress(Exception):  # the node may have closed the connection already
            await send(ws, guild_id, channel_id, *args, **kwargs)
        # Not at once, since the library begins to expect the event only when this call has returned. The new context
        # belongs to no event.
        asyncio.get_running_loop().call_soon(_confirm, ws._connection, guild_id, context=contextvars.Context())

    if find(websocket, "voice_state"):
        around(websocket, "voice_state")(voice_state)


def _confirm(state: Any, guild_id: int) -> None:
    """Gives the event to the library's parser, since the forks pass it to their voice clients in different forms.

    No listener is called. The next process gets Discord's own event.
    """
    flags: dict[str, Any] = dict.fromkeys(("deaf", "mute", "self_deaf", "self_mute", "self_video", "suppress"), False)
    departure = {"guild_id": str(guild_id), "channel_id": None, "user_id": str(state.self_id), "session_id": ""}
    dispatch = state.dispatch
    state.dispatch = lambda *args, **kwargs: None
    try:
        state.parse_voice_state_update({**departure, **flags})
    finally:
        state.dispatch = dispatch
