"""Posts hazards and findings to the node.

A post needs no link, which a dashboard beside the bot doesn't have, and no lock, since a signal handler may save.
"""

from __future__ import annotations

import os

from .environment import KEY, URL

# The kinds of finding, as in worker/link.
STATE_FILE, CACHE, DATABASE = "state_file", "cache", "database"

# How long the node may take to accept a report, in seconds.
TIMEOUT = 5.0

_RUN = os.urandom(4).hex()

# The kinds of finding that the node has no use for, or has got.
closed_kinds: set[str] = set()

_hazard_reported: set[str] = set()  # by process, since a child of fork needs its own


def process() -> str:
    """Returns the name of this process at the node."""
    return f"{os.getpid()}-{_RUN}"


def node_address() -> tuple[str, int]:
    host, _, port = URL.rpartition("/")[2].rpartition(":")
    return host, int(port)


def hazard(why: str) -> None:
    """Reports the first job or port; why continues "the program ...". After a failure the next one counts."""
    if process() in _hazard_reported:
        return
    if _post(op="hazard", why=why, process=process()):
        _hazard_reported.add(process())


def finding(kind: str, what: str) -> None:
    """Reports the first finding of a kind. After a failure the next one counts."""
    if kind in closed_kinds:
        return
    closed_kinds.add(kind)  # before the post, whose imports open files
    if not _post(op="finding", kind=kind, what=what):
        closed_kinds.discard(kind)


def _post(**message: object) -> bool:
    import json
    import socket

    body = json.dumps(message)
    host, port = node_address()
    head = f"POST /botnode/addon HTTP/1.0\r\nHost: {host}:{port}\r\nAuthorization: Bot {KEY}\r\n"
    try:
        with socket.create_connection((host, port), TIMEOUT) as conn:
            conn.sendall(f"{head}Content-Length: {len(body)}\r\n\r\n{body}".encode())
            conn.recv(1024)
    except OSError:
        return False
    return True
