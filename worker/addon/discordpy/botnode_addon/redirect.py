"""Decides what goes to the node. OAuth2, other bots, foreign webhooks and files go to Discord as ever."""

from __future__ import annotations

import re
import weakref
from typing import Any, Callable, Iterable, NamedTuple

from . import tokens
from .environment import KEY, URL

HEADER_EVENT = "Botnode-Event"

DISCORD = re.compile(r"https?://(?:[\w-]+\.)?discord(?:app)?\.(?:com|net|gg)(?::443)?/", re.I)
_API = re.compile(
    r"https?://(?:(?:canary|ptb|www)\.)?discord(?:app)?\.com(?::443)?(?P<path>/api(?:/v\d+)?(?P<route>/.*))",
    re.I | re.S,
)
# A gateway is known by its query, since Get Gateway may name a node's public address. Voice has no encoding.
_GATEWAY = re.compile(r"wss?://[^?]*(?P<query>\?(?:.*&)?encoding=json.*)")

_clients: weakref.WeakSet[Any] = weakref.WeakSet()
# Is set when a library is hooked.
open_link: Callable[[], None] | None = None


class Change(NamedTuple):
    """How a request is to be sent instead."""

    path: str  # at the node, with the query; empty if only the headers change
    headers: dict[str, Any]


def login(original: Any, client: Any, token: object = None, *args: Any, **kwargs: Any) -> Any:
    """Is Client.login, with the copy's key for whatever the program has as its bot's token."""
    tokens.check_login(token)
    _clients.add(client)
    return original(client, KEY, *args, **kwargs)


def request(url: str, fields: Iterable[tuple[Any, Any]]) -> Change | None:
    """Returns how a request with these headers has to change, if at all."""
    if not DISCORD.match(url):
        return None
    headers = {_text(name).title(): value for name, value in fields}
    authorization = _text(headers.get("Authorization", ""))
    api = _API.match(url)
    if api and _is_own(api["route"], authorization):
        headers["Authorization"] = "Bot " + KEY
        if open_link:
            _name_event(headers)
        return Change(api["path"], headers)
    if tokens.is_private(authorization):
        return Change("", {**headers, "Authorization": ""})  # a session would put a missing one back
    return None


def gateway(url: str, headers: Any) -> str:
    """Returns the node's address for a gateway connection of the library, and nothing for any other request."""
    found = _GATEWAY.match(url)
    if not found or not str(dict(headers).get("User-Agent")).startswith("DiscordBot"):
        return ""
    if open_link:
        open_link()
    else:
        from .link import warn

        warn(
            "the add-on hasn't found the bot's library, and can't follow its events: "
            "install discord.py 2, py-cord, nextcord or disnake"
        )
    query = re.sub(r"&compress=[^&]*", "", found["query"])  # on loopback it only costs time
    return f"ws{URL[len('http'):]}/{query}"


def _text(value: object) -> str:
    return value.decode("latin-1") if isinstance(value, bytes) else str(value)


def _is_own(route: str, authorization: str) -> bool:
    if authorization:
        return tokens.is_own(authorization)
    if route.startswith("/webhooks/"):  # an interaction's webhook has the application's id
        return any(route.startswith(f"/webhooks/{getattr(client, 'application_id', '')}/") for client in _clients)
    return route.startswith(("/interactions/", "/gateway"))


def _name_event(headers: dict[str, Any]) -> None:
    from .events import RUN, current, own_event  # not above: a process without the library needs no asyncio

    event = current.get()  # also in asyncio.to_thread, where programs put their blocking requests
    if event is not None and event.mode == RUN:
        headers[HEADER_EVENT] = str(event.pos)
    elif event := own_event():
        headers[HEADER_EVENT] = f"{event.pos};late"
        event.tracker.count("late")
