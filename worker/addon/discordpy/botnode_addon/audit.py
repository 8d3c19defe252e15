"""Hands Python's audit events to those who look for state files and databases, and notices the program's ports."""

from __future__ import annotations

import sys

from . import databases, reports, statefiles

TYPE_CHECKING = False  # importing typing would slow the start of every Python process
if TYPE_CHECKING:
    from typing import Any, Callable

# The TCP ports that the program has bound by their numbers.
fixed_ports: set[int] = set()


def watch() -> None:
    """Watches this process from now on."""
    sys.addaudithook(_audit)
    statefiles.watch_checks()


def _audit(event: str, args: tuple[Any, ...]) -> None:
    if event in _EVENTS:
        try:
            _EVENTS[event](*args)
        except Exception:
            pass  # raised, it would fail the program's call, which reports a bad argument itself


def _bind(sock: Any, address: Any) -> None:
    is_tcp = isinstance(address, tuple) and (sock.type == sys.modules["_socket"].SOCK_STREAM)
    if is_tcp and address[1]:
        fixed_ports.add(address[1])
        reports.hazard(f"listens on port {address[1]}")


_EVENTS: dict[str, Callable[..., None]] = {
    **statefiles.AUDIT_EVENTS,
    **databases.AUDIT_EVENTS,
    "socket.bind": _bind,
}
