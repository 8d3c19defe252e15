"""Finds a state file: a file that the program has read or looked for, and later writes.

If a second process of the bot ran at the same time, it would overwrite such a file with what it read at its own start.
The first state file is reported to the node, which warns the operator. So is each one outside of the bot's folder: the
bot must not start on a node that lacks it.
"""

from __future__ import annotations

import os
import sys

from . import reports
from .imports import after_import
from .program import LIBRARIES, STDLIB

TYPE_CHECKING = False  # importing typing would slow the start of every Python process
if TYPE_CHECKING:
    from typing import Any, Callable

# Once this many paths are remembered, no more are added, and every file counts as read.
MAX_FILES = 10_000

# By absolute path: whether the program has "read" a file, "checked" whether it exists, or "listed" a folder.
_seen: dict[str, str] = {}

# The state files of which the node knows all that it needs, and which needn't be judged again at each save.
_state_files: set[str] = set()

_DIGITS_TO_ZERO = str.maketrans("123456789", "0" * 9)


def _read_rules() -> dict[str, list[list[str]]]:
    """Reads notstate.txt, which lists the files that are never state. The node and the other add-on read it too.

    The result has the patterns of each kind of rule. Each pattern is split at its asterisks.
    """
    addons = os.path.dirname(os.path.dirname(os.path.dirname(__file__)))
    rules: dict[str, list[list[str]]] = {}
    with open(os.path.join(addons, "notstate.txt"), "rb") as file:
        for line in file.read().decode().splitlines():
            if line and not line.startswith("#"):
                first, *patterns = line.split()
                kind = first.partition(":")[0]
                rules.setdefault(kind, []).extend(pattern.split("*") for pattern in patterns)
    return rules


def _working_directory() -> str:
    try:
        return os.getcwd()
    except OSError:
        return "/"  # the directory has been deleted


_RULES = _read_rules()
# The bot's folder is the working directory at the start of the process.
_BOT_FOLDER = _working_directory() + "/"
# Files in these folders are not reported as being outside: temporary files would use up reports.MAX_OUTSIDE.
_NOT_OUTSIDE = (_BOT_FOLDER, os.path.join(os.environ.get("TMPDIR") or "/tmp", ""))


def _matches_rule(kind: str, name: str) -> bool:
    """Reports whether a name matches any pattern of one kind of rule. In a pattern, 0 stands for any digit."""
    name = name.lower().translate(_DIGITS_TO_ZERO)
    for parts in _RULES[kind]:
        if len(parts) == 1:  # such as package.json
            matches = name == parts[0]
        elif len(parts) == 2:  # such as *.log or requirements*.txt
            matches = name.startswith(parts[0]) and name.endswith(parts[1])
        else:  # such as *.tmp.*
            matches = parts[1] in name
        if matches:
            return True
    return False


def _is_folder_without_state(name: str) -> bool:
    """Reports whether a folder with this name has no state, if it is inside the bot's folder."""
    is_foreign = _matches_rule("foreign", name) and not _matches_rule("not-foreign", name)
    return is_foreign or _matches_rule("scratch", name)


def may_be_state(file: str) -> bool:
    """Reports whether a file may hold the bot's state, judging only by its absolute path."""
    if file.startswith(STDLIB) or _matches_rule("file", os.path.basename(file)) or _matches_rule("system", file):
        return False
    if any(_matches_rule("dependencies", name) for name in file.split("/")):
        return False
    # The other rules don't apply above the bot's folder, which may itself be in /tmp or in a hidden folder.
    if not file.startswith(_BOT_FOLDER):
        return True
    folders = file[len(_BOT_FOLDER):].split("/")[:-1]
    return not any(map(_is_folder_without_state, folders))


def watch_checks() -> None:
    """Hooks the functions that check whether a file exists. Unlike open, they raise no audit event."""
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
    """Returns an absolute path. Returns "" for a file descriptor."""
    if isinstance(path, int):
        return ""
    return str(os.path.abspath(os.fsdecode(path)))


def _read(path: Any, how: str) -> None:
    """Remembers that the program has looked at a path."""
    file = _resolve(path)
    if (not file) or (len(_seen) >= MAX_FILES):
        return
    # A check tells less than a read or a listing, so it replaces neither.
    is_known = (file in _seen) if how == "checked" else (_seen.get(file) == how)
    if is_known:
        return
    # A folder matters if a file in it may be state.
    if may_be_state(os.path.join(file, "any") if how == "listed" else file):
        _seen[file] = how
        # A release has links to the replicated files, and packages that write a file atomically follow those links.
        _seen[os.path.realpath(file)] = how


def _write(path: Any, appends: bool = False) -> None:
    """Reports a file that the program changes as a state file, if the program has read it before or may have."""
    file = _resolve(path)
    if (not file) or (file in _state_files):
        return
    is_in_listed_folder = _seen.get(os.path.dirname(file)) == "listed"
    is_read_and_written = (file in _seen) or (is_in_listed_folder and not appends)
    may_be_forgotten = (len(_seen) >= MAX_FILES) and not appends
    if (is_read_and_written or may_be_forgotten) and may_be_state(file):
        reports.finding(reports.STATE_FILE, file)
        is_reported = is_read_and_written and report_if_outside(file) and (reports.STATE_FILE in reports.closed_kinds)
        if is_reported and (len(_state_files) < MAX_FILES):
            _state_files.add(file)


def report_if_outside(file: str) -> bool:
    """Reports a state file, if it is outside of the bot's folder. Returns False if the report has failed."""
    # A start command may run pip first, which installs the same files on any node.
    is_installer = ("pip" in sys.modules) and not any(library in sys.modules for library in LIBRARIES)
    file = os.path.realpath(file)
    return is_installer or file.startswith(_NOT_OUTSIDE) or reports.wrote(file)


def _open(path: Any, mode: object, flags: int) -> None:
    if not flags & (os.O_WRONLY | os.O_TRUNC | os.O_EXCL) and not os.path.isdir(path):
        _read(path, "read")
    if flags & (os.O_WRONLY | os.O_RDWR):
        _write(path, bool(flags & os.O_APPEND))


def _list(path: Any) -> None:
    """Remembers a folder that the program lists, but not the folders in which Python looks for modules."""
    if "importlib" not in sys._getframe(2).f_code.co_filename:
        _read(path or ".", "listed")


# The handlers of Python's audit events, by the event's name. audit.py calls them.
AUDIT_EVENTS: dict[str, Callable[..., None]] = {
    "open": _open,
    "os.listdir": _list,
    "os.scandir": _list,
    "os.rename": lambda source, target, *_: _write(target),
    "os.remove": lambda path, *_: _write(path),
}
