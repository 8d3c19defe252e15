"""Closes and reopens the ports of asyncio's servers and of http.server, which Flask's is built on.

A server keeps its socket object and its descriptor. Only what the descriptor stands for is exchanged.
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
    """Closes or opens all ports, as the pause demands, and reports whether that has worked."""
    for port in list(_ports):
        port.update()
    return all(port.closed == pause.holds() for port in _ports)


class _Port:
    """A listening socket that a thread polls."""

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
        """Takes the port over. One that was bound as a pause began is closed at once."""
        _ports.append(self)
        _Port.update(self)

    def update(self) -> None:
        try:
            if self._socket.fileno() < 0:  # the program has closed it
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
                old.shutdown(socket.SHUT_RDWR)  # a poll under way, or a child of fork, would keep it listening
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
                _end_keep_alive(find(protocol, "_app_protocol") or protocol)  # the first is behind TLS

    def _open(self) -> None:
        super()._open()
        self._accept()


def _end_keep_alive(protocol: Any) -> None:
    """Closes a connection of HTTP when it is idle. Of another protocol nobody knows when that is."""
    module = type(protocol).__module__
    if module.startswith("uvicorn.protocols.http") and protocol.transport:
        protocol.shutdown()
    elif module == "aiohttp.web_protocol":
        protocol._close = True
        if protocol._request_count and protocol._waiter and not protocol._waiter.done():
            protocol.force_close()


def _can_pass_on(sock: socket.socket) -> bool:
    """Without SO_REUSEADDR, the connections that remain would keep the next process from binding."""
    is_fixed = sock.family != socket.AF_UNIX and sock.getsockname()[1] in audit.fixed_ports
    return is_fixed and bool(sock.getsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR))


def _start_serving(
    original: Any, loop: Any, factory: Any, sock: Any, tls: Any = None, server: Any = None, *args: Any, **kwargs: Any
) -> None:
    def accept() -> None:
        with begun(by_event=True):  # like an event, a request comes to one process only
            original(loop, factory, sock, tls, server, *args, **kwargs)

    known = next((port for port in _ports if port._socket is sock), None)  # asyncio starts again after EMFILE
    accept()
    if server and not known and _can_pass_on(sock):
        _AsyncPort(sock, server, accept).adopt()


async def _create_server(
    original: Any, loop: Any, protocol_factory: Any, host: Any = None, port: Any = None, **options: Any
) -> Any:
    if port:
        await pause.resumed()
    return await original(loop, protocol_factory, host, port, **options)


def _server_bind(original: Any, server: Any) -> None:
    while (state := pause.state) != pause.RESUME and server.server_address[1] and not asyncio._get_running_loop():
        pause.end_of(state).result()
    original(server)


def _serve_forever(original: Any, server: Any, /, *args: Any, **kwargs: Any) -> None:
    # A thread's kept connection can't be ended. These two close theirs after each request.
    closes = find(server, "RequestHandlerClass.protocol_version") == "HTTP/1.0" or "werkzeug" in type(server).__module__
    if closes and type(server.socket) is socket.socket and _can_pass_on(server.socket):
        _Port(server.socket, server.request_queue_size).adopt()
    original(server, *args, **kwargs)
