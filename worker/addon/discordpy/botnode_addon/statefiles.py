"""Finds a state file: one that the program has read or looked for, and later writes."""

from __future__ import annotations

import os
import sys

from . import reports
from .imports import after_import
from .program import STDLIB

TYPE_CHECKING = False  # importing typing would slow the start of every Python process
if TYPE_CHECKING:
    from typing import Any, Callable

# Past this many files, every file counts as read.
MAX_FILES = 10_000

_SYSTEM = (STDLIB, "/proc/", "/sys/", "/dev/null", "/dev/urandom", "/usr/bin/", "/usr/lib/", "/usr/share/")
_TOOLS = ("/site-packages/", "/dist-packages/", "/__pycache__/", "/.env", ".egg-info", "/.netrc", "/Modules/Setup")
_NO_STATE = (".py", ".pyc", ".pkg", ".so", ".zip", ".log", ".lock", ".pid", ".pem", ".crt", "mime.types", ">")

_seen: dict[str, str] = {}  # by path: "read", "checked" or "listed"


def watch_checks() -> None:
    """Covers the checks for a file, which raise no audit event."""
    _watch_checks(os.path, "exists", "isfile")
    after_import("pathlib", lambda pathlib: _watch_checks(pathlib.Path, "exists", "is_file"))


def _watch_checks(owner: Any, *names: str) -> None:
    def watching(check: Callable[..., bool]) -> Callable[..., bool]:
        def watched(path: Any, *args: Any, **kwargs: Any) -> bool:
            try:
                _read(path, "checked")
            except Exception:
                pass  # the check reports a bad argument itself
            return check(path, *args, **kwargs)

        for name in ("__module__", "__name__", "__qualname__"):  # pickle finds a function by these
            setattr(watched, name, getattr(check, name))
        watched.__module__ = getattr(owner, "__module__", owner.__name__)
        return watched

    for name in names:
        setattr(owner, name, watching(getattr(owner, name)))


def _resolve(path: Any) -> str:
    """Returns an absolute path, or nothing for what can't be the first state file."""
    if isinstance(path, int) or (reports.STATE_FILE in reports.closed_kinds):
        return ""
    file = os.path.abspath(os.fsdecode(path))
    ignored = file.endswith(_NO_STATE) or file.startswith(_SYSTEM) or any(part in file for part in _TOOLS)
    return "" if ignored else file


def _read(path: Any, how: str) -> None:
    file = _resolve(path)
    if (not file) or (len(_seen) >= MAX_FILES):
        return
    is_known = (_seen.get(file) == how) or (how == "checked" and file in _seen)
    if not is_known:
        _seen[file] = how
        _seen[os.path.realpath(file)] = how  # a release has links to its files, which atomic writers follow


def _write(path: Any, appends: bool = False) -> None:
    file = _resolve(path)
    if not file:
        return
    may_be_read = (_seen.get(os.path.dirname(file)) == "listed") or (len(_seen) >= MAX_FILES)
    if (file in _seen) or (may_be_read and not appends):
        reports.finding(reports.STATE_FILE, file)


def _open(path: Any, mode: object, flags: int) -> None:
    if not flags & (os.O_WRONLY | os.O_TRUNC | os.O_EXCL) and not os.path.isdir(path):
        _read(path, "read")
    if flags & (os.O_WRONLY | os.O_RDWR):
        _write(path, bool(flags & os.O_APPEND))


def _list(path: Any) -> None:
    if "importlib" not in sys._getframe(2).f_code.co_filename:
        _read(path or ".", "listed")


AUDIT_EVENTS: dict[str, Callable[..., None]] = {
    "open": _open,
    "os.listdir": _list,
    "os.scandir": _list,
    "os.rename": lambda source, target, *_: _write(target),
    "os.remove": lambda path, *_: _write(path),
}
