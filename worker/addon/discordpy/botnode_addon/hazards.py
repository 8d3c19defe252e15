"""Tells the node why two processes of this program must not run at once: state files, ports and locks.

A state file is one that the program has read or looked for, and later writes. jobs.py finds more reasons.
"""

from __future__ import annotations

import os
import sys

from .environment import KEY, URL
from .imports import after_import

TYPE_CHECKING = False  # importing typing would slow the start of every Python process
if TYPE_CHECKING:
    from typing import Any, Callable

# The levels of a hazard, as in fsm.HazardLevel.
PAUSABLE, READS, EXCLUSIVE = 0, 1, 2

# Past this many files, every file counts as read.
MAX_FILES = 10_000
# How long the node may take to accept a report, in seconds.
REPORT_TIMEOUT = 5.0

_STDLIB = os.path.dirname(os.__file__) + "/"
_SYSTEM = (_STDLIB, "/proc/", "/sys/", "/dev/null", "/dev/urandom", "/usr/bin/", "/usr/lib/", "/usr/share/")
_TOOLS = ("/site-packages/", "/dist-packages/", "/__pycache__/", "/.env", ".egg-info", "/.netrc", "/Modules/Setup")
_NO_STATE = (".py", ".pyc", ".pkg", ".so", ".zip", ".log", ".pem", ".crt", "mime.types", ">")
# Reading these is no hazard, though rewriting them is.
_ASSETS = (
    ".sql", ".md", ".rst", ".html", ".css", ".js", ".j2", ".jinja", ".mo", ".po", ".ftl",
    ".png", ".jpg", ".jpeg", ".gif", ".webp", ".svg", ".ico", ".bmp", ".ttf", ".otf", ".ttc", ".woff", ".woff2",
    ".mp3", ".ogg", ".opus", ".wav", ".flac", ".m4a", ".mp4", ".webm",
    "/package.json", "/pyproject.toml", "/requirements.txt",
)
# Looking for these is none. SQLite's own reads aren't seen.
_DATABASES = (".db", ".db3", ".sqlite", ".sqlite3")
_RUN = os.urandom(4).hex()

# The TCP ports that the program has bound by their numbers, and those of them that ports.py hasn't taken over.
fixed_ports: set[int] = set()
unclosable_ports: set[int] = set()

_seen: dict[str, str] = {}  # by path: "read", "checked" or "listed"
_highest = 0
_pausable: dict[str, str] = {}  # the first such hazard, by process, since a child of fork needs its own
_can_pause = True
_own_packages: tuple[str, ...] = ()
_foreign: tuple[str, ...] = (_STDLIB, os.path.dirname(__file__), "<frozen")


def process() -> str:
    """Returns the name of this process at the node."""
    return f"{os.getpid()}-{_RUN}"


def report(level: int, why: str) -> None:
    """Reports the first hazard of its level; why continues "the program ...". After a failure the next one counts."""
    global _highest
    if level == PAUSABLE and not _can_pause:
        level = EXCLUSIVE
    if level == PAUSABLE and process() not in _pausable:
        if _post(level=level, why=why, process=process()):
            _pausable[process()] = why
    elif level > _highest:
        before, _highest = _highest, level
        if not _post(level=level, why=why):
            _highest = before


def expect_no_pause() -> None:
    """Makes jobs and ports exclusive, also those that were reported already."""
    global _can_pause
    _can_pause = False
    if why := _pausable.get(process()):
        report(EXCLUSIVE, why)


def check_ports() -> None:
    """Is called when the program has had the time to serve the ports that it has bound."""
    for port in list(unclosable_ports):
        report(EXCLUSIVE, f"listens on port {port}")


def _post(**hazard: object) -> bool:
    """Needs no link, which a dashboard beside the bot doesn't have, and no lock, since a signal handler may save."""
    import json
    import socket

    body = json.dumps({"op": "hazard", **hazard})
    host, _, port = URL.rpartition("/")[2].rpartition(":")
    head = f"POST /botnode/addon HTTP/1.0\r\nHost: {host}:{port}\r\nAuthorization: Bot {KEY}\r\n"
    try:
        with socket.create_connection((host, int(port)), REPORT_TIMEOUT) as conn:
            conn.sendall(f"{head}Content-Length: {len(body)}\r\n\r\n{body}".encode())
            conn.recv(1024)
    except OSError:
        return False
    return True


def is_program(file: str) -> bool:
    """Reports whether a file of code belongs to no other installed package, and not to the add-on."""
    return file.startswith(_own_packages) or not (file.startswith(_foreign) or "-packages/" in file)


def add_to_program(package: str) -> None:
    """Makes a package count as the program, even though it is installed."""
    global _own_packages
    _own_packages = tuple({*_own_packages, *_folders(package)})


def remove_from_program(package: str) -> None:
    """Makes a package count as installed, wherever it is."""
    global _foreign
    _foreign += _folders(package)


def _folders(package: str) -> tuple[str, ...]:
    return tuple(folder + "/" for folder in getattr(sys.modules.get(package), "__path__", ()))


def watch() -> None:
    """Watches this process from now on."""
    sys.addaudithook(_audit)
    _watch_checks(os.path, "exists", "isfile")
    after_import("pathlib", lambda pathlib: _watch_checks(pathlib.Path, "exists", "is_file"))


def _watch_checks(owner: Any, *names: str) -> None:
    """Covers the checks for a file, which raise no audit event."""

    def watching(check: Callable[..., bool]) -> Callable[..., bool]:
        def watched(path: Any, *args: Any, **kwargs: Any) -> bool:
            _audit("botnode.check", (path,))
            return check(path, *args, **kwargs)

        for name in ("__module__", "__name__", "__qualname__"):  # pickle finds a function by these
            setattr(watched, name, getattr(check, name))
        watched.__module__ = getattr(owner, "__module__", owner.__name__)
        return watched

    for name in names:
        setattr(owner, name, watching(getattr(owner, name)))


def _audit(event: str, args: tuple[Any, ...]) -> None:
    if event in _EVENTS and (_highest < EXCLUSIVE or event == "socket.bind"):
        try:
            _EVENTS[event](*args)
        except Exception:
            pass  # raised, it would fail the program's call, which reports a bad argument itself


def _resolve(path: Any) -> str:
    """Returns an absolute path, or nothing for what can't be a state file."""
    if isinstance(path, int):
        return ""
    file = os.path.abspath(os.fsdecode(path))
    ignored = file.endswith(_NO_STATE) or file.startswith(_SYSTEM) or any(part in file for part in _TOOLS)
    return "" if ignored else file


def _read(path: Any, how: str) -> None:
    file = _resolve(path)
    if file and len(_seen) < MAX_FILES and _seen.get(file) != how and (how != "checked" or file not in _seen):
        _seen[file] = how
        _seen[os.path.realpath(file)] = how  # a release has links to its files, which atomic writers follow
    looked_for = how == "checked" and os.path.splitext(file)[1] not in ("", *_DATABASES)
    if file and (how == "read" or looked_for) and not file.lower().endswith(_ASSETS):
        report(READS, f"has read {file}, and may write it")


def _write(path: Any, appends: bool = False) -> None:
    file = _resolve(path)
    may_be_read = _seen.get(os.path.dirname(file)) == "listed" or len(_seen) >= MAX_FILES
    if file.endswith((".lock", ".pid")):
        report(EXCLUSIVE, f"holds the lock file {file}")
    elif file and (file in _seen or may_be_read and not appends):
        report(EXCLUSIVE, f"keeps state in {file}")


def _open(path: Any, mode: object, flags: int) -> None:
    if not flags & (os.O_WRONLY | os.O_TRUNC | os.O_EXCL) and not os.path.isdir(path):
        _read(path, "read")
    if flags & (os.O_WRONLY | os.O_RDWR):
        _write(path, bool(flags & os.O_APPEND))


def _list(path: Any) -> None:
    if "importlib" not in sys._getframe(2).f_code.co_filename:
        _read(path or ".", "listed")


def _bind(sock: Any, address: Any) -> None:
    if not isinstance(address, tuple):
        report(EXCLUSIVE, f"listens on {os.fsdecode(address)!r}")
    elif address[1] and sock.type == sys.modules["_socket"].SOCK_STREAM:
        fixed_ports.add(address[1])
        unclosable_ports.add(address[1])
        report(PAUSABLE, f"listens on port {address[1]}")
    elif address[1]:
        report(EXCLUSIVE, f"listens on port {address[1]}")


def _lock(fd: object, operation: int, *_: object) -> None:
    if operation & sys.modules["fcntl"].LOCK_EX:
        report(EXCLUSIVE, "locks a file")


_EVENTS: dict[str, Callable[..., None]] = {
    "open": _open,
    "botnode.check": lambda path: _read(path, "checked"),
    "os.listdir": _list,
    "os.scandir": _list,
    "os.rename": lambda source, target, *_: _write(target),
    "os.remove": lambda path, *_: _write(path),
    "socket.bind": _bind,
    "fcntl.flock": _lock,
    "fcntl.lockf": _lock,
}
