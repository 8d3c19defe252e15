"""Sends the bot's requests and gateway connections to the node. All of them pass aiohttp's ClientSession._request."""

from __future__ import annotations

import re
import weakref
from typing import Any

from .events import RUN, own_event
from .link import Link
from .patch import around

HEADER_EVENT = "Botnode-Event"

_API = re.compile(r"https://(?:(?:canary|ptb)\.)?discord(?:app)?\.com(?P<path>/api(?:/v\d+)?(?P<route>/.*))", re.S)
# A gateway is known by its query, since Get Gateway may name a node's public address. Voice has no encoding.
_GATEWAY = re.compile(r"wss?://[^?]*(?P<query>\?(?:.*&)?encoding=json.*)")


class Redirect:
    """Decides what belongs to the bot. OAuth2, foreign webhooks and files go to Discord as ever."""

    def __init__(self, link: Link, aiohttp: Any) -> None:
        self._link = link
        self._clients: weakref.WeakSet[Any] = weakref.WeakSet()
        self._gateway = "ws" + link.url[len("http"):]
        # The node holds a request for as long as a rate limit or an election takes.
        self._no_timeout = aiohttp.ClientTimeout(total=None)
        around(aiohttp.ClientSession, "_request")(self._request)

    def login(self, login: Any, client: Any, token: object = None, *args: Any, **kwargs: Any) -> Any:
        """Is Client.login, with the copy's key for whatever token the program has."""
        self._clients.add(client)
        return login(client, self._link.key, *args, **kwargs)

    def _request(self, send: Any, session: Any, method: str, str_or_url: Any, **options: Any) -> Any:
        url = str(str_or_url)
        if api := _API.match(url):
            headers = session.headers.copy()
            headers.update(options.get("headers") or ())
            if self._is_own(api["route"], headers.get("Authorization", "")):
                headers["Authorization"] = "Bot " + self._link.key
                options.update(headers=headers, timeout=self._no_timeout, proxy=None, proxy_auth=None)
                _name_event(headers)
                str_or_url = self._link.url + api["path"]
        elif (gateway := _GATEWAY.match(url)) and _is_library(options.get("headers") or {}):
            self._link.open()
            options.update(proxy=None, proxy_auth=None)
            query = re.sub(r"&compress=[^&]*", "", gateway["query"])  # on loopback it only costs time
            str_or_url = f"{self._gateway}/{query}"
        return send(session, method, str_or_url, **options)

    def _is_own(self, route: str, authorization: str) -> bool:
        if authorization:
            return authorization.startswith("Bot ")
        if route.startswith("/webhooks/"):  # an interaction's webhook has the application's id
            return any(route.startswith(f"/webhooks/{client.application_id}/") for client in self._clients)
        return route.startswith(("/interactions/", "/gateway"))


def _is_library(headers: Any) -> bool:
    return str(headers.get("User-Agent")).startswith("DiscordBot")


def _name_event(headers: Any) -> None:
    event = own_event()
    if event is not None and event.mode == RUN:
        headers[HEADER_EVENT] = str(event.pos)
    elif event is not None:
        headers[HEADER_EVENT] = f"{event.pos};late"
        event.tracker.count("late")
