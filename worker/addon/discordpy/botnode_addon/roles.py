"""Puts a role that the program has created into the library's cache at once, as the library does with a channel.

The library leaves that to Discord's event, which usually comes before the response. Under botnode the event comes after
its commit, and after any backlog, so a program that looks its new role up wouldn't find it.
"""

from __future__ import annotations

from typing import Any

from .patch import around, find


def cache_new_roles(package: Any) -> None:
    async def create_role(original: Any, guild: Any, /, *args: Any, **kwargs: Any) -> Any:
        role = await original(guild, *args, **kwargs)
        getattr(guild, "_roles", {}).setdefault(role.id, role)
        return role

    if find(package, "Guild.create_role"):
        around(package.Guild, "create_role")(create_role)
