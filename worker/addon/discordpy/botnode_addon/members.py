"""Brings a guild's members and other lists up to date when the guild is sent again.

Without botnode, the library forgets its guilds in a new session, and asks for their members anew. A worker gets no
second READY, so the library would keep the members who have left between two sessions. If as many have joined, it
would also take its list for complete, and never learn of them.
"""

from __future__ import annotations

import asyncio
from contextvars import Context
from typing import Any


def drop_what_is_gone(state: Any, data: Any) -> None:
    """Removes from a known guild what its GUILD_CREATE doesn't list. The library only adds to these lists."""
    guild = getattr(state, "_guilds", {}).get(int(data["id"]))
    for field, key in (("channels", "id"), ("threads", "id"), ("voice_states", "user_id")):
        cached = getattr(guild, "_" + field, None)
        if cached and (field in data):
            for gone in cached.keys() - {int(listed[key]) for listed in data[field]}:
                del cached[gone]


class MemberLists:
    """The checks of one client's lists. A list stays usable while it is checked."""

    def __init__(self, state: Any) -> None:
        self._state = state
        self._checks: dict[int, asyncio.Task[None]] = {}  # the latest of each guild
        # A program that has turned the library's requests for members off gets none from here either.
        if getattr(state, "_chunk_guilds", False) and hasattr(state, "_get_create_guild"):
            self._get_create_guild = state._get_create_guild
            state._get_create_guild = self._receive

    def _receive(self, data: Any) -> Any:
        """Replaces the library's function that stores the guild of a GUILD_CREATE."""
        guild = self._get_create_guild(data)
        listed = {int(member["user"]["id"]) for member in data.get("members", ())}
        if unlisted := [member for member in guild.members if member.id not in listed]:
            # In a context of its own, the check doesn't keep the event open.
            check = self._check(guild, unlisted)
            self._checks[guild.id] = Context().run(lambda: asyncio.create_task(check))
        return guild

    async def _check(self, guild: Any, unlisted: list[Any]) -> None:
        """Has the library add the newcomers, and removes those of the unlisted members who have left."""
        present = {member.id for member in await self._state.chunk_guild(guild)}
        for member in unlisted:
            has_rejoined = guild.get_member(member.id) is not member
            if member.id not in present and not has_rejoined:
                guild._remove_member(member)
