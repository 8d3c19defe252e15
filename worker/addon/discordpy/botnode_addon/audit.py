"""Receives Python's audit events, which tell when the program opens a file or a socket.

It hands them to the modules that look for state files and databases, and itself notices the ports on which the program
listens. All of that is reported to the botnode node, which has to know whether two processes of the bot can run at
once.
"""

from __future__ import annotations

import sys

from . import databases, reports, statefiles

TYPE_CHECKING = False  # importing typing would slow the start of every Python process
if TYPE_CHECKING:
    from typing import Any, Callable

# The TCP ports that the program has bound by their numbers, and not by asking for any free port.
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
            pass  # raising would fail the program's call, which reports a bad argument itself


def _bind(sock: Any, address: Any) -> None:
    """Reports a fixed TCP port, which a second process of the bot couldn't bind."""
    is_tcp = isinstance(address, tuple) and (sock.type == sys.modules["_socket"].SOCK_STREAM)
    if is_tcp and address[1]:
        fixed_ports.add(address[1])
        reports.hazard(f"listens on port {address[1]}")
        reports.finding(reports.PORT, str(address[1]))


_EVENTS: dict[str, Callable[..., None]] = {
    **statefiles.AUDIT_EVENTS,
    **databases.AUDIT_EVENTS,
    "socket.bind": _bind,
}
