"""Brings a guild's members and other lists up to date when the guild is sent again.

Without botnode, the library forgets its guilds in a new session, and asks for their members anew. A worker gets no
second READY, so the library would keep the members who have left between two sessions. If as many have joined, it
would also take its list for complete, and never learn of them. And it never replaces a member or a user that it has, so
those would keep their old roles, timeouts and names.

So a list that the library or the program has asked for is checked. Of any other guild the members are forgotten, as in
a new session without botnode.
"""

from __future__ import annotations

import asyncio
from contextvars import Context
from typing import Any

from .patch import around

# The lists that the library only adds to: the field of a GUILD_CREATE, the guild's attribute, and the key of an object.
_LISTS = (
    ("channels", "_channels", "id"),
    ("threads", "_threads", "id"),
    ("voice_states", "_voice_states", "user_id"),
    ("stage_instances", "_stage_instances", "id"),
    ("guild_scheduled_events", "_scheduled_events", "id"),
    ("soundboard_sounds", "_soundboard_sounds", "sound_id"),
    ("soundboard_sounds", "_sounds", "sound_id"),  # in py-cord
)


def is_sent_again(state: Any, data: Any) -> bool:
    """Reports whether the library has had the guild of a GUILD_CREATE before, and not just its id from READY."""
    guild = getattr(state, "_guilds", {}).get(int(data["id"]))
    return guild is not None and bool(guild.name)


def drop_what_is_gone(state: Any, data: Any) -> None:
    """Removes from a known guild what its GUILD_CREATE doesn't list."""
    guild = state._guilds[int(data["id"])]
    for field, attribute, key in _LISTS:
        cached = getattr(guild, attribute, None)
        if cached and (field in data):
            for gone in cached.keys() - {int(listed[key]) for listed in data[field]}:
                del cached[gone]
    # The library replaces these lists in the guild, but only adds to its own, which has those of all guilds.
    for field in ("emojis", "stickers", "soundboard_sounds"):
        for old in getattr(guild, field, ()) if field in data else ():
            getattr(state, "_" + field, {}).pop(old.id, None)


def update_users(state: Any, data: Any) -> None:
    """Updates the cached users of the members that a GUILD_CREATE or a chunk lists."""
    users = getattr(state, "_users", {})
    for member in data.get("members", ()):
        user: Any = users.get(int(member["user"]["id"]))
        # The bot's own user has fields that a member's lacks.
        if user is not state.user and hasattr(user, "_update"):
            user._update(member["user"])


class MemberLists:
    """The checks of one client's lists. A list stays usable while it is checked."""

    def __init__(self, state: Any) -> None:
        self._state = state
        self._checks: dict[int, asyncio.Task[None]] = {}  # the latest of each guild
        # By guild and id: the members that neither the guild's last GUILD_CREATE nor a chunk since has listed.
        self._unlisted: dict[int, dict[int, Any]] = {}
        self._requested: set[int] = set()  # the guilds of which all members were asked for
        if all(hasattr(state, name) for name in ("_get_create_guild", "process_chunk_requests", "chunk_guild")):
            around(state, "chunk_guild")(self._request_list)
            self._get_create_guild = state._get_create_guild
            self._process_chunk_requests = state.process_chunk_requests
            state._get_create_guild = self._receive_guild
            state.process_chunk_requests = self._receive_chunk

    def is_checking(self, guild_id: int) -> bool:
        return guild_id in self._unlisted

    def _request_list(self, chunk_guild: Any, guild: Any, *args: Any, **options: Any) -> Any:
        """Replaces the library's function that asks for all members of a guild."""
        self._requested.add(guild.id)
        return chunk_guild(guild, *args, **options)

    def _receive_guild(self, data: Any) -> Any:
        """Replaces the library's function that stores the guild of a GUILD_CREATE."""
        guild_id = int(data["id"])
        if not getattr(self._state, "_chunk_guilds", False) and guild_id not in self._requested:
            if known := self._state._get_guild(guild_id):
                for member in list(known.members):
                    if member is not known.me:
                        known._remove_member(member)
            return self._get_create_guild(data)
        guild = self._get_create_guild(data)
        # The node marks a guild as large if it lacks some members, so that the library asks for them. The library
        # itself goes only by their number.
        if data.get("large"):
            guild._large = True
        listed = {int(member["user"]["id"]) for member in data.get("members", ())}
        if unlisted := {member.id: member for member in guild.members if member.id not in listed}:
            self._unlisted[guild.id] = unlisted
            # In a context of its own, the check doesn't keep the event open.
            check = self._check(guild, unlisted)
            self._checks[guild.id] = Context().run(lambda: asyncio.create_task(check))
        return guild

    def _receive_chunk(self, guild_id: int, nonce: str | None, members: list[Any], complete: bool) -> None:
        """Replaces the library's function that stores a chunk's new members, and stores the unlisted ones too."""
        unlisted = self._unlisted.get(guild_id, {})
        for member in members:
            if unlisted.pop(member.id, None):
                member.guild._add_member(member)
        self._process_chunk_requests(guild_id, nonce, members, complete)

    async def _check(self, guild: Any, unlisted: dict[int, Any]) -> None:
        """Asks for all members, and removes those of the unlisted members who have left."""
        present = {member.id for member in await self._state.chunk_guild(guild)}
        if self._unlisted.get(guild.id) is not unlisted:
            return  # the guild has been sent again, and has a newer check
        del self._unlisted[guild.id]
        for member in unlisted.values():
            has_rejoined = guild.get_member(member.id) is not member
            if member.id not in present and not has_rejoined:
                guild._remove_member(member)
