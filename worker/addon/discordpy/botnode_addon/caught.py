"""Tells the botnode node of the errors that listeners catch, and then log or print with their traceback.

Such errors never reach the add-on as exceptions. The hooks return before logging calls any handler, since some handlers
look at the stack to find their caller.
"""

from __future__ import annotations

import asyncio
import contextlib
import logging
import sys
import traceback
from typing import Any

from .events import DONE, RUN, current, describe_error
from .link import Link
from .patch import around, find
from .program import LIBRARIES

# How many of the library's errors may be wrapped around the program's.
_MAX_WRAPPERS = 3


def watch(link: Link) -> None:
    """Hooks logging, and the two functions of traceback which print_exc and format_exc call."""

    def make_record(original: Any, record: logging.LogRecord, /, *args: Any, **kwargs: Any) -> None:
        original(record, *args, **kwargs)
        if not record.exc_info:
            return
        with contextlib.suppress(Exception):  # the program's call must not fail for the add-on's sake
            # The level DEBUG is for errors that the program expects. And asyncio logs a task's error when the task is
            # collected as garbage, which may happen in any event.
            if record.levelno > logging.DEBUG and record.name != "asyncio":
                _report(link, record.exc_info[1])

    def format_error(original: Any, /, *args: Any, **kwargs: Any) -> Any:
        result = original(*args, **kwargs)
        with contextlib.suppress(Exception):
            caller = sys._getframe(2).f_globals.get("__name__")
            if caller != "logging":  # make_record has judged its records
                _report(link, next((arg for arg in (*args, *kwargs.values()) if isinstance(arg, Exception)), None))
        return result

    around(logging.LogRecord, "__init__")(make_record)
    around(traceback, "print_exception")(format_error)
    around(traceback, "format_exception")(format_error)


def _report(link: Link, error: BaseException | None) -> None:
    """Reports an error, if a listener is running."""
    pos = _listener_position()
    if pos is None or not isinstance(error, Exception):
        return
    error = _unwrapped(error)
    # An error without a traceback was never raised. The library logs such an error for each unknown prefix command.
    if error.__traceback__ is not None:
        link.send_unless_busy("caught", event=pos, **describe_error(error))


def _listener_position() -> int | None:
    """Returns the position of the running listener's event: 0 for one like on_ready, and None outside of listeners."""
    event = current.get()
    if event is not None:
        return event.pos if event.mode in (RUN, DONE) else None
    task = asyncio.current_task() if asyncio._get_running_loop() else None
    is_listener = task is not None and find(task.get_coro(), "__qualname__") == "Client._run_event"
    return 0 if is_listener else None


def _unwrapped(error: Exception) -> Exception:
    """Returns a command's own error in place of the library's CommandInvokeError.

    The node has been told of that error as thrown, and recognises it by its text.
    """
    for _ in range(_MAX_WRAPPERS):
        original = getattr(error, "original", None)
        if type(error).__module__.partition(".")[0] not in LIBRARIES or not isinstance(original, Exception):
            break
        error = original
    return error
