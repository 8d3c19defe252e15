"""Decides which of the program's requests go to the botnode node in place of Discord, and with what headers.

The bot's own requests to Discord's API go to the node, and so does its gateway connection. Requests with OAuth2 or
another bot's token, those to foreign webhooks, and downloads of files go to Discord as usual.
"""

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
# A gateway's address is known by its query and not by its host, since Get Gateway may name a node's public address. The
# address of a voice gateway has no encoding, and so doesn't match.
_GATEWAY = re.compile(r"wss?://[^?]*(?P<query>\?(?:.*&)?encoding=json.*)")

# The clients that have logged in.
_clients: weakref.WeakSet[Any] = weakref.WeakSet()
# Opens the link to the node. It is None until a Discord library has been hooked.
open_link: Callable[[], None] | None = None
# Returns the key of this process.
key_of_process: Callable[[], str] = lambda: KEY


class Change(NamedTuple):
    """How a request has to be changed."""

    path: str  # the path and query at the node; "" if the request stays where it is and only its headers change
    headers: dict[str, Any]


def login(original: Any, client: Any, token: object = None, *args: Any, **kwargs: Any) -> Any:
    """Replaces Client.login. It logs in with the node's key in place of whatever token the program has."""
    tokens.check_login(token)
    _clients.add(client)
    return original(client, KEY, *args, **kwargs)


def request(url: str, fields: Iterable[tuple[Any, Any]]) -> Change | None:
    """Returns how a request with these header fields has to change, or None if it can go out as it is."""
    if not DISCORD.match(url):
        return None
    headers = {_text(name).title(): value for name, value in fields}
    authorization = _text(headers.get("Authorization", ""))
    api = _API.match(url)
    if api and _is_own(api["route"], authorization):
        headers["Authorization"] = "Bot " + key_of_process()
        if open_link:
            _name_event(headers)
        return Change(api["path"], headers)
    if tokens.is_private(authorization):
        # The header is emptied and not removed, since a session would put a missing one back.
        return Change("", {**headers, "Authorization": ""})
    return None


def gateway(url: str, headers: Any) -> str:
    """Returns the node's address if a request is the library's gateway connection, and "" for any other request."""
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
    query = re.sub(r"&compress=[^&]*", "", found["query"])  # on loopback, compression only costs time
    # Otherwise the node pauses before HELLO, for clients that would lose it. aiohttp doesn't.
    return f"ws{URL[len('http'):]}/{query}&hello=now"


def _text(value: object) -> str:
    return value.decode("latin-1") if isinstance(value, bytes) else str(value)


def _is_own(route: str, authorization: str) -> bool:
    """Reports whether a request to Discord's API is that of the bot which botnode runs."""
    if authorization:
        return tokens.is_own(authorization)
    if route.startswith("/webhooks/"):  # an interaction's webhook has the application's id
        return any(route.startswith(f"/webhooks/{getattr(client, 'application_id', '')}/") for client in _clients)
    return route.startswith(("/interactions/", "/gateway"))


def _name_event(headers: dict[str, Any]) -> None:
    """Adds a header with the event that has caused a request. It is marked as late if the event is finished."""
    # Imported late, since it imports asyncio, which a process without a Discord library may not need.
    from .events import RUN, current, own_event

    event = current.get()  # this also works in asyncio.to_thread, where programs put their blocking requests
    if event is not None and event.mode == RUN:
        headers[HEADER_EVENT] = str(event.pos)
    elif event := own_event():
        headers[HEADER_EVENT] = f"{event.pos};late"
        event.tracker.count("late")
