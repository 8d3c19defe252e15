"""Tells the botnode node of the errors that the program catches, and then logs or prints with their traceback.

Such errors never reach the add-on as exceptions. The hooks return before logging calls any handler, since some handlers
look at the stack to find their caller.
"""

from __future__ import annotations

import contextlib
import logging
import sys
import traceback
from typing import Any

from . import background
from .events import DONE, RUN, current, describe_error, unwrapped
from .link import Link
from .patch import around
from .stacks import in_program

# The attribute that marks an error which a hook has judged, so that printing its text doesn't count again.
_JUDGED = "_botnode_judged"


def watch(link: Link) -> None:
    """Hooks logging, and the two functions of traceback which print_exc and format_exc call."""

    def make_record(original: Any, record: logging.LogRecord, /, *args: Any, **kwargs: Any) -> None:
        original(record, *args, **kwargs)
        if not record.exc_info:
            return
        with contextlib.suppress(Exception):  # the program's call must not fail for the add-on's sake
            vars(record.exc_info[1])[_JUDGED] = True
            if record.levelno <= logging.DEBUG:  # that level is for errors that the program expects
                return
            if record.name == "asyncio":
                # It logs a task's error when the task is collected as garbage, which may happen in any event.
                is_of_task = str(record.msg).startswith("Task exception")
                background.report(record.exc_info[1], died=background.TASK if is_of_task else "")
            else:
                _report(link, record.exc_info[1])

    def format_error(original: Any, /, *args: Any, **kwargs: Any) -> Any:
        with contextlib.suppress(Exception):
            caller = sys._getframe(2).f_globals.get("__name__")
            if caller != "logging":  # make_record has judged its records
                _report(link, next((arg for arg in (*args, *kwargs.values()) if isinstance(arg, Exception)), None))
        return original(*args, **kwargs)

    around(logging.LogRecord, "__init__")(make_record)
    around(traceback, "print_exception")(format_error)
    around(traceback, "format_exception")(format_error)


def note_written(link: Link, text: str) -> None:
    """Reports the error that a listener is handling, if a text that it has printed has a call of that error's stack.

    A logger such as loguru formats tracebacks by itself. A user's imitation of one doesn't count, as no error fits it.
    """
    error = sys.exc_info()[1]
    if error is None or ", line " not in text or _JUDGED in vars(error):
        return
    with contextlib.suppress(Exception):
        unquoted = text.replace('\\"', '"')  # as in JSON
        calls = traceback.walk_tb(error.__traceback__)
        if any(f'"{frame.f_code.co_filename}", line {line},' in unquoted for frame, line in calls):
            _report(link, error)


def _report(link: Link, error: BaseException | None) -> None:
    if not isinstance(error, Exception):
        return
    vars(error)[_JUDGED] = True
    error = unwrapped(error)
    # An error without a traceback was never raised. The library logs such an error for each unknown prefix command.
    if error.__traceback__ is None:
        return
    event = current.get()
    # A finished event gets only one more error. Further ones are those of something that it has left running.
    if event is not None and event.mode in (RUN, DONE) and not event.had_late_error:
        event.had_late_error = event.mode == DONE
        background.mark_as_counted(error)
        link.send_unless_busy("caught", event=event.pos, **describe_error(error))
    # Outside of events, libraries log errors that are none of the program's, such as the cause of each reconnect.
    elif any(in_program(frame) for frame, _ in traceback.walk_tb(error.__traceback__)):
        background.report(error)
