"""Closes the program's listening ports during a pause, and opens them again afterwards.

The botnode node pauses this process before the bot's next process starts beside it, which needs the same ports. This
covers the servers of asyncio, and those of http.server, on which Flask's is built.

The server doesn't notice: it keeps its socket object and its file descriptor. Only the socket behind that descriptor is
exchanged, with dup2.
"""

from __future__ import annotations

import asyncio
import contextlib
import os
import socket
from typing import Any, Callable

from . import audit, pause
from .link import warn
from .origin import begun
from .patch import around, find

_ports: list[_Port] = []


def watch_asyncio() -> None:
    if find(asyncio, "SelectorEventLoop._start_serving"):
        around(asyncio.SelectorEventLoop, "_start_serving")(_start_serving)
        around(asyncio.BaseEventLoop, "create_server")(_create_server)


def watch_http_server(module: Any) -> None:
    around(module.HTTPServer, "server_bind")(_server_bind)
    around(module.HTTPServer, "serve_forever")(_serve_forever)


def update() -> bool:
    """Closes all ports if the process is paused, and otherwise opens them. Reports whether that has worked for all."""
    for port in list(_ports):
        port.update()
    return all(port.closed == pause.holds() for port in _ports)


class _Port:
    """A listening socket that a server's thread polls."""

    def __init__(self, sock: socket.socket, backlog: int) -> None:
        self.closed = False
        self._socket = sock
        self._backlog = backlog
        self._address = sock.getsockname()
        self._warned = False
        options = [(socket.SOL_SOCKET, name) for name in (socket.SO_REUSEADDR, socket.SO_REUSEPORT)]
        if sock.family == socket.AF_INET6:
            options.append((socket.IPPROTO_IPV6, socket.IPV6_V6ONLY))
        self._options = [(level, name, sock.getsockopt(level, name)) for level, name in options]

    def adopt(self) -> None:
        """Puts the port under this module's control. If a pause has begun since it was bound, it is closed at once."""
        _ports.append(self)
        _Port.update(self)  # not the method of _AsyncPort, since this already runs in the loop's thread

    def update(self) -> None:
        """Closes or opens the port, as the pause demands."""
        try:
            if self._socket.fileno() < 0:  # the program has closed the socket itself
                _ports.remove(self)
            elif pause.holds() and not self.closed:
                self._close()
            elif self.closed and not pause.holds():
                self._open()
        except OSError as error:
            if not self._warned:
                warn(f"can't {'reopen' if self.closed else 'close'} port {self._address[1]}, still trying: {error}")
            self._warned = True

    def _close(self) -> None:
        with self._socket.dup() as old, socket.socket(self._socket.family, socket.SOCK_DGRAM) as never_readable:
            self._become(never_readable)
            with contextlib.suppress(OSError):
                # Otherwise a poll that is under way, or a child of fork, would keep the old socket listening.
                old.shutdown(socket.SHUT_RDWR)
        self.closed = True

    def _open(self) -> None:
        with socket.socket(self._socket.family) as new:
            for option in self._options:
                new.setsockopt(*option)
            new.bind(self._address)
            new.listen(self._backlog)
            self._become(new)
        self.closed = False

    def _become(self, other: socket.socket) -> None:
        """Makes the server's file descriptor stand for another socket."""
        other.settimeout(self._socket.gettimeout())
        os.dup2(other.fileno(), self._socket.fileno(), inheritable=False)


class _AsyncPort(_Port):
    """A listening socket of an asyncio.Server."""

    def __init__(self, sock: socket.socket, server: Any, accept: Callable[[], None]) -> None:
        super().__init__(sock, server._backlog)
        self._server = server
        self._loop = server.get_loop()
        self._accept = accept

    def update(self) -> None:
        pause.call_in(self._loop, super().update)

    def _close(self) -> None:
        self._loop.remove_reader(self._socket.fileno())
        super()._close()
        for transport in list(self._loop._transports.values()):
            if find(transport, "_server") is self._server and not transport.is_closing():
                protocol = transport.get_protocol()
                _end_keep_alive(find(protocol, "_app_protocol") or protocol)  # behind TLS, _app_protocol is the HTTP

    def _open(self) -> None:
        super()._open()
        self._accept()


def _end_keep_alive(protocol: Any) -> None:
    """Has an HTTP connection of uvicorn or aiohttp closed when it is idle.

    Other connections stay open, since it is unknown when they are idle.
    """
    module = type(protocol).__module__
    if module.startswith("uvicorn.protocols.http") and protocol.transport:
        protocol.shutdown()
    elif module == "aiohttp.web_protocol":
        protocol._close = True
        if protocol._request_count and protocol._waiter and not protocol._waiter.done():
            protocol.force_close()


def _can_pass_on(sock: socket.socket) -> bool:
    """Reports whether a socket has a fixed port that the next process can bind once it is closed here.

    Without SO_REUSEADDR it can't, because of the connections that remain.
    """
    is_fixed = sock.family != socket.AF_UNIX and sock.getsockname()[1] in audit.fixed_ports
    return is_fixed and bool(sock.getsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR))


def _start_serving(
    original: Any, loop: Any, factory: Any, sock: Any, tls: Any = None, server: Any = None, *args: Any, **kwargs: Any
) -> None:
    def accept() -> None:
        # A request counts like an event, since it comes to one process only. So its timers aren't held by a pause.
        with begun(by_event=True):
            original(loop, factory, sock, tls, server, *args, **kwargs)

    known = next((port for port in _ports if port._socket is sock), None)  # asyncio comes again after EMFILE
    accept()
    if server and not known and _can_pass_on(sock):
        _AsyncPort(sock, server, accept).adopt()


async def _create_server(
    original: Any, loop: Any, protocol_factory: Any, host: Any = None, port: Any = None, **options: Any
) -> Any:
    """Has a new server on a fixed port wait for the end of a pause."""
    if port:
        await pause.resumed()
    return await original(loop, protocol_factory, host, port, **options)


def _server_bind(original: Any, server: Any) -> None:
    """Has a new server on a fixed port wait for the end of a pause, unless that would block an event loop."""
    while (state := pause.state) != pause.RESUME and server.server_address[1] and not asyncio._get_running_loop():
        pause.end_of(state).result()
    original(server)


def _serve_forever(original: Any, server: Any, /, *args: Any, **kwargs: Any) -> None:
    # A kept-alive connection of a threaded server can't be ended from outside. So only the servers that close each
    # connection after its request are taken on.
    speaks_http_1_0 = find(server, "RequestHandlerClass.protocol_version") == "HTTP/1.0"
    closes_connections = speaks_http_1_0 or "werkzeug" in type(server).__module__
    if closes_connections and type(server.socket) is socket.socket and _can_pass_on(server.socket):
        _Port(server.socket, server.request_queue_size).adopt()
    original(server, *args, **kwargs)
