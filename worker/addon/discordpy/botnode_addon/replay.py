"""A new process is sent the recent messages again, so that the library knows them when they are edited or deleted.

That is to add messages to its cache, and nothing else. The node has made sure that the objects inside the messages are
the present ones.
"""

from __future__ import annotations

from typing import Any, Callable

from .snapshot import slots_of


def replay(state: Any, data: Any, parse: Callable[[], None]) -> None:
    """Gives the library an old event about a message.

    A guild's channel stays as it is: its counts and its last message have come with the guild, and include the event
    already.
    """
    guild = getattr(state, "_guilds", {}).get(int(data.get("guild_id") or 0))
    if guild is None:
        parse()
        return
    _restore_members(guild, data)
    channel = guild.get_channel_or_thread(int(data["channel_id"]))
    fields = {name: getattr(channel, name) for name in slots_of(channel.__class__) or () if hasattr(channel, name)}
    parse()
    for name, value in fields.items():
        setattr(channel, name, value)


def _restore_members(guild: Any, value: Any) -> None:
    """Puts back the old members that the node has set aside, since listeners expect a Member and not a User.

    The library keeps them in the message alone. Only an author's member would overwrite the one that the guild has.
    """
    if isinstance(value, list):
        for element in value:
            _restore_members(guild, element)
    elif isinstance(value, dict):
        _restore_members(guild, list(value.values()))
        member = value.pop("botnode_member", None)
        if member and not ("author" in value and guild.get_member(int(value["author"]["id"]))):
            value["member"] = member
