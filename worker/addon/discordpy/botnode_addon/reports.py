"""Reports hazards and findings to the botnode node, each in an HTTP request of its own.

Both are signs that two processes of the bot would get in each other's way. A hazard is a periodic job or a port. A
finding is state that a second process wouldn't share: a state file, a store in memory, or a database.

The reports don't use the link to the node, since a process such as a dashboard beside the bot has none. They take no
lock either, since a signal handler that saves a file may cause one.
"""

from __future__ import annotations

import os

from .environment import KEY, URL

# The kinds of finding, as the Go package worker/link defines them.
STATE_FILE = "state_file"
CACHE = "cache"
DATABASE = "database"
PORT = "port"

# How long the node may take to accept a report, in seconds.
TIMEOUT = 5.0

# Makes this process's name unique, since a process id may be used again.
_RUN = os.urandom(4).hex()

# The kinds of finding that aren't reported any more: the node has got one, or has no use for them.
closed_kinds: set[str] = set()

# The most files outside of the bot's folder that a process reports, and those that it has reported.
MAX_OUTSIDE = 1000
_outside: set[str] = set()

_hazard_reported: set[str] = set()  # the names of processes, since a child of fork has to report its own


def process() -> str:
    """Returns the name of this process at the node."""
    return f"{os.getpid()}-{_RUN}"


def node_address() -> tuple[str, int]:
    host, _, port = URL.rpartition("/")[2].rpartition(":")
    return host, int(port)


def hazard(why: str) -> None:
    """Reports this process's first job or port. why continues "the program ...".

    If the report fails, the next call tries again.
    """
    if process() in _hazard_reported:
        return
    if _post(op="hazard", why=why, process=process()):
        _hazard_reported.add(process())


def finding(kind: str, what: str) -> None:
    """Reports the first finding of a kind. If the report fails, the next call tries again."""
    if kind in closed_kinds:
        return
    closed_kinds.add(kind)  # before the post, whose imports open files and so may come here again
    if not _post(op="finding", kind=kind, what=what):
        closed_kinds.discard(kind)


def wrote(file: str) -> bool:
    """Reports a state file outside of the bot's folder, once. After False, the next call tries again."""
    if (file in _outside) or (len(_outside) >= MAX_OUTSIDE):
        return True
    _outside.add(file)
    if not _post(op="wrote", what=file):
        _outside.discard(file)
    return file in _outside


def _post(**message: object) -> bool:
    """Sends a message to the node, and reports whether that has worked."""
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
