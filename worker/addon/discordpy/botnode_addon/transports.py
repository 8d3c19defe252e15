"""Hooks Python's HTTP clients, so that the bot's requests to Discord go to the botnode node.

redirect.py decides which requests those are. The hooks cover aiohttp, httpx, urllib3 and http.client. The package
requests and the library's SyncWebhook are built on urllib3, and urllib on http.client.

Only aiohttp keeps its connections to the node open. The other clients get a new connection for each request, since they
may be used from any thread, event loop or child of fork.
"""

from __future__ import annotations

import functools
import socket
import sys
from typing import Any, Callable
from urllib.parse import urlsplit

from . import redirect
from .environment import URL
from .patch import around, find

_NODE = (urlsplit(URL).hostname, urlsplit(URL).port or 80)
_CLOSE = {"Connection": "close"}


def hook(module: Any) -> None:
    """Hooks one of the HTTP clients, which has just been imported."""
    for path, wrapper in _HOOKS[module.__name__].items():
        owner, _, name = path.rpartition(".")
        if find(module, path):
            around(find(module, owner), name)(wrapper)
        else:
            from .link import warn

            warn(f"{module.__name__} lacks {path}, so its requests don't reach the node: use another version of it")
    if find(module, "ClientSession._build_url"):  # from aiohttp 3.8 on
        around(module.ClientSession, "_build_url")(_aiohttp_url)


def _aiohttp(send: Any, session: Any, method: str, str_or_url: Any, **options: Any) -> Any:
    """Replaces ClientSession._request, through which aiohttp also opens the gateway's WebSocket."""
    url = str(session._build_url(str_or_url) if getattr(session, "_base_url", None) else str_or_url)
    target = redirect.gateway(url, options.get("headers") or ())
    if change := redirect.request(url, _aiohttp_headers(session, options)):
        options["headers"] = change.headers
        if change.path:
            target = URL + change.path
            # There is no timeout, since the node holds a request for as long as a rate limit or the election of a
            # leader takes. The node applies the program's timeout to Discord's answer instead.
            timeout = options.get("timeout")
            if not isinstance(timeout, (int, float)):
                timeout = getattr(timeout if hasattr(timeout, "total") else session._timeout, "total", None)
            if timeout:
                change.headers["Botnode-Timeout"] = f"{timeout * 1000:.0f}ms"
            options["timeout"] = _no_timeout()
    if target:
        options.update(proxy=None, proxy_auth=None)
    return send(session, method, target or str_or_url, **options)


@functools.lru_cache(maxsize=None)
def _no_timeout() -> Any:
    return sys.modules["aiohttp"].ClientTimeout(total=None)


def _aiohttp_headers(session: Any, options: dict[str, Any]) -> list[tuple[str, str]]:
    return [*session.headers.items(), *dict(options.get("headers") or ()).items()]


def _aiohttp_url(build: Any, session: Any, url: Any) -> Any:
    """Lets a session with a base_url reach the node: older versions of aiohttp allow it no absolute address."""
    return sys.modules["yarl"].URL(url) if str(url).startswith(URL + "/") else build(session, url)


def _urllib3(
    send: Any, pool: Any, method: str, url: str, body: Any = None, headers: Any = None, *args: Any, **options: Any
) -> Any:
    if change := redirect.request(_absolute(pool.host, url), (pool.headers if headers is None else headers).items()):
        headers = change.headers
        if change.path:
            pool = sys.modules["urllib3"].HTTPConnectionPool(*_NODE, timeout=pool.timeout, retries=pool.retries)
            url = change.path
            headers.update(_CLOSE)
    return send(pool, method, url, body, headers, *args, **options)


def _http_client(send: Any, conn: Any, /, *args: Any, **options: Any) -> Any:
    """Replaces HTTPConnection.endheaders, at which the request's head is complete and nothing has been sent yet."""
    host = conn._tunnel_host or conn.host
    if conn._buffer and redirect.DISCORD.match(_absolute(host, "/")):
        first, *lines = (line.decode("latin-1") for line in conn._buffer)
        method, path, version = first.split(" ")
        if change := redirect.request(_absolute(host, path), (line.split(": ", 1) for line in lines)):
            lines = [f"{name}: {value}" for name, value in {**change.headers, **_CLOSE}.items()]
            conn._buffer[:] = (line.encode("latin-1") for line in (f"{method} {change.path or path} {version}", *lines))
            if change.path:
                if conn.sock:
                    conn.sock.close()
                conn.sock = socket.create_connection(_NODE, conn.timeout)
    return send(conn, *args, **options)


def _httpx(kind: str) -> Callable[..., Any]:
    """Returns the hook for one of httpx's classes of transport."""
    def handle(send: Any, transport: Any, request: Any) -> Any:
        httpx = sys.modules["httpx"]
        if change := redirect.request(str(request.url), request.headers.raw):
            url = request.url
            if change.path:
                url = URL + change.path
                # The program's own transport may lead to a proxy. The new one needs no certificates, which are slow to
                # load, since the node speaks plain HTTP.
                transport = getattr(httpx, kind)(verify=False)
            headers = {**change.headers, **_CLOSE}
            request = httpx.Request(
                request.method, url, headers=headers, stream=request.stream, extensions=request.extensions)
        return send(transport, request)

    return handle


def _absolute(host: str, url: str) -> str:
    return f"https://{host}{url}" if url.startswith("/") else url


_HOOKS: dict[str, dict[str, Callable[..., Any]]] = {
    "aiohttp": {"ClientSession._request": _aiohttp},
    "urllib3": {"HTTPConnectionPool.urlopen": _urllib3},
    "http.client": {"HTTPConnection.endheaders": _http_client},
    "httpx": {
        "HTTPTransport.handle_request": _httpx("HTTPTransport"),
        "AsyncHTTPTransport.handle_async_request": _httpx("AsyncHTTPTransport"),
    },
}
