"""Follows each event of Discord while the bot handles it, and tells the botnode node when it is finished.

An event is finished when its listeners, tasks and requests have ended, or when its time is up. An event that has begun,
and was never reported as finished, counts as interrupted.
"""

from __future__ import annotations

import asyncio
import dis
import hashlib
import linecache
import sys
import traceback
from collections import Counter
from contextvars import ContextVar
from itertools import takewhile
from typing import Any, Callable

from .link import Link
from .program import LIBRARIES

# The modes of an event. The node chooses one of the first four.
RUN = "run"  # this process calls the listeners, and reports the event
HOLD = "hold"  # another process runs it; the listeners' calls are kept in case that process dies
MUTE = "mute"  # it is finished already, and only updates the cache
FEED = "feed"  # another process runs it; here it only reaches the listeners that wait for a user
DONE = "done"  # it has run here, and is finished

# The least time between two reports, in seconds. Each costs a system call and often a wake-up.
REPORT_INTERVAL = 0.025

# How many of the library's errors may be wrapped around the program's.
_MAX_WRAPPERS = 3

# How many characters of an error's text the node is told.
ERROR_LENGTH = 500

# How many of an error's innermost calls the node is told.
STACK_DEPTH = 30

# The event for which the running code works. Tasks inherit it.
current: ContextVar[Event | None] = ContextVar("botnode_event", default=None)


class Event:
    """One event of Discord, from its arrival until it is finished."""

    __slots__ = (
        "tracker", "pos", "key", "mode", "calls", "deadline", "overdue", "requests", "pending", "on_rest", "output",
        "own_tasks", "serves_queue", "waits_for_users", "had_late_error", "is_autocompletion", "awaited_users",
        "on_finish",
    )

    def __init__(self, tracker: Tracker, mark: dict[str, Any]) -> None:
        """mark is the field that the node has added to the event's data."""
        self.tracker = tracker
        self.pos: int = mark.get("pos", 0)  # the event's position, by which the node knows it
        self.key: str | None = mark.get("key")  # identifies the event for the program, also when it runs again
        self.mode: str = mark["mode"]
        self.calls: list[Callable[[], None]] = []  # what is left to do if a held event is run
        self.deadline = 0.0  # by the event loop's clock
        self.overdue = False  # the event's first deadline has passed
        self.requests = 0  # the requests under way that began before the event was overdue
        self.pending = 0  # the listeners, tasks and requests that haven't ended, also after the event is finished
        self.waits_for_users = 0  # how many of those have begun to wait for a user
        self.on_rest: Callable[[Event], None] | None = None  # is called whenever nothing else is pending
        self.output: Any = None  # the Output of printed.py, once the event has printed something
        self.own_tasks: set[asyncio.Future[Any]] | None = None  # the program's own tasks that keep the event open
        self.serves_queue = False  # one of them has begun to wait for more work, so they keep it open no longer
        self.had_late_error = False  # an error was logged for the event after it had finished
        self.is_autocompletion = False
        self.awaited_users = 0  # the waits for a user that are awaited now
        self.on_finish: dict[object, Callable[[], None]] | None = None  # is called before the event is reported

    def enter(self) -> None:
        """Keeps the event open until the matching exit."""
        self.pending += 1

    def exit(self, task: object = None) -> None:
        """Ends what enter has begun, and finishes the event if nothing else is pending.

        This is also the done callback of the event's tasks. A task may have been cancelled because the program is
        stopping, and then hasn't done its work. So after a task the report waits a moment, in which Tracker.stop can
        suppress it.
        """
        error = getattr(task, "_exception", None)  # calling exception() would keep asyncio from logging the error
        if isinstance(error, SystemExit):
            self.tracker.exit(self, error)
        self.pending -= 1
        if self.pending == 0 and self.mode == RUN:
            self.tracker.finish(self, may_wait=task is not None)
        if self.on_rest is not None and self.pending <= self.waits_for_users:
            self.on_rest(self)


class Tracker:
    """Reports the running events of one client to the node. Only the thread of the client's event loop may call it."""

    def __init__(self, link: Link) -> None:
        self.loop = asyncio.get_running_loop()
        self._link = link
        self._running: dict[int, Event] = {}  # by position, in the order of their deadlines
        self._finished: list[int] = []  # the positions for the next report
        self._counts: Counter[str] = Counter()
        self._reported_at = 0.0
        self._report_due = False
        self._expiry_due = False
        self._uses_keys = False
        self.stopped = False  # the client is closed, and stays so until it logs in again

    def start(self, event: Event) -> None:
        """Lets an event run."""
        event.mode = RUN
        self._set_deadline(event)
        if self._link.begun:
            try:
                self._link.begun.note(event.pos)
            except OSError:
                self._link.send("began", event=event.pos)

    def report_if_running(self, event: Event) -> None:
        """Has the next report come soon if it is to tell of an event's beginning, and not of its end."""
        if self._link.begun and event.mode == RUN:
            self._report_soon()

    def _set_deadline(self, event: Event) -> None:
        event.deadline = self.loop.time() + self._link.event_timeout
        self._running.pop(event.pos, None)
        self._running[event.pos] = event
        if self._link.event_timeout and not self._expiry_due:
            self._expiry_due = True
            self.loop.call_at(event.deadline, self._expire)

    def finish(self, event: Event, may_wait: bool) -> None:
        """Marks an event as finished. It is reported at once, unless may_wait is set or a report has just been sent."""
        event.mode = DONE
        self._running.pop(event.pos, None)
        while event.on_finish:
            event.on_finish.popitem()[1]()
        if self.stopped:  # a report that is delayed would reach the node after the next login
            return
        self._finished.append(event.pos)
        has_just_reported = self.loop.time() < self._reported_at + REPORT_INTERVAL
        if may_wait or self._report_due or has_just_reported:
            self._report_soon()
        else:
            self._report()

    def count(self, what: str) -> None:
        """Adds one to a counter of the next report: failed, late or timed_out."""
        self._counts[what] += 1
        self._report_soon()

    def fail(self, event: Event, error: BaseException | None) -> None:
        """Counts a listener's exception, and tells the node what it was."""
        self.count("failed")
        if event.mode in (RUN, DONE) and error is not None:
            cause = unwrapped(error) if isinstance(error, Exception) else error
            self._link.send("error", event=event.pos, **describe_error(cause))

    def report_use_of_keys(self) -> None:
        """Tells the node, once, that the program asks for the keys of its events. Any thread may call this."""
        if not self._uses_keys:
            self._uses_keys = True
            self._link.send("keyed")

    def make_final(self, event: Event, exits: bool = False, **cause: str) -> None:
        """Tells the node that an event must not run again in the next process, however this run ends."""
        if event.mode == RUN:
            self._link.send("final", event=event.pos, exits=exits, works=not event.awaited_users, **cause)

    def exit(self, event: Event, error: SystemExit) -> None:
        """Is called when an event ends the process. The event must not run again, or it would end the next one too."""
        if error.code:
            if isinstance(error.code, int):
                self._link.announce_exit(error.code, stack=_calls_of(error))
            else:
                self._link.announce_exit(1, str(error)[:ERROR_LENGTH], _calls_of(error))
            self.make_final(event, exits=True, why=f"SystemExit: {error}"[:ERROR_LENGTH], stack=_calls_of(error))
        else:
            self.quit(event)

    def quit(self, cause: Event | None) -> None:
        """Tells the node that the program logs out on purpose, which finishes the events that it has begun."""
        if not self.stopped:
            self._report()  # or the node would take the events that have just finished for interrupted
            self._link.announce_exit(0)
            self._link.send("quit", event=cause.pos if cause else 0, events=[*self._running])
        self.stopped = True

    def stop(self) -> None:
        """Ends the reports when the client closes.

        If an exception outside of any event closes the client, that is a crash. The listeners that it cancels haven't
        done their work, so their events aren't reported.
        """
        event = current.get()
        error = sys.exc_info()[1]
        if event is not None or error is None:
            self.quit(event)
        elif isinstance(error, Exception):
            self._link.announce_exit(1, f"{type(error).__name__}: {error}"[:ERROR_LENGTH], _calls_of(error))
        self.stopped = True

    def _report_soon(self) -> None:
        if not self._report_due:
            self._report_due = True
            self.loop.call_later(REPORT_INTERVAL, self._report)

    def _report(self) -> None:
        news: dict[str, Any] = {**self._counts}
        if self._link.begun and not self.stopped and (began := self._link.begun.take().difference(self._finished)):
            news["began"] = [*began]
        has_news = bool(self._finished or news)
        if has_news and not self.stopped:
            if self._link.before_done:
                self._link.before_done()
            self._link.send("done", events=self._finished, **news)
        self._finished = []
        self._counts.clear()
        self._reported_at = self.loop.time()
        self._report_due = False

    def _expire(self) -> None:
        """Finishes the events whose deadline has passed, and sets the timer for the next deadline."""
        now = self.loop.time()
        for event in list(takewhile(lambda event: event.deadline <= now, self._running.values())):
            event.overdue = True
            # An event with requests under way gets more time. An answer that waits behind a rate limit would otherwise
            # be lost at the next stop.
            if event.requests:
                self._set_deadline(event)
            else:
                self.count("timed_out")
                self.finish(event, may_wait=True)
        self._expiry_due = bool(self._running)
        if self._running:
            self.loop.call_at(next(iter(self._running.values())).deadline, self._expire)


def unwrapped(error: Exception) -> Exception:
    """Returns a command's own error in place of the library's CommandInvokeError, which a handler may raise again."""
    for _ in range(_MAX_WRAPPERS):
        original = getattr(error, "original", None)
        if type(error).__module__.partition(".")[0] not in LIBRARIES or not isinstance(original, Exception):
            break
        error = original
    return error


def describe_error(error: BaseException) -> dict[str, str]:
    """Returns the fields with which a message tells the node of an error."""
    why = "".join(traceback.format_exception_only(type(error), error)).strip()
    return {"why": why[:ERROR_LENGTH], "stack": _calls_of(error) + _raise_of(error)}


def _calls_of(error: BaseException) -> str:
    """Returns a traceback without its source lines."""
    raised = list(traceback.walk_tb(error.__traceback__))
    # An error that stands for os._exit was never raised, and so has no traceback. The current stack is used then.
    calls = (raised or list(traceback.walk_stack(sys._getframe()))[::-1])[-STACK_DEPTH:]
    return "".join(f'  File "{f.f_code.co_filename}", line {line}, in {f.f_code.co_name}\n' for f, line in calls)


def _raise_of(error: BaseException) -> str:
    """Returns a line by which the node knows one `raise`, whatever its text and its line's number are.

    It returns "" if no `raise` has begun the error.
    """
    last = error.__traceback__
    while last is not None and last.tb_next is not None:
        last = last.tb_next
    if last is None or last.tb_lasti < 0 or last.tb_lineno is None:
        return ""
    code = last.tb_frame.f_code
    if code.co_code[last.tb_lasti:last.tb_lasti + 1] != bytes([dis.opmap["RAISE_VARARGS"]]):
        return ""
    statement = linecache.getline(code.co_filename, last.tb_lineno).strip()
    if statement.endswith("("):
        statement += linecache.getline(code.co_filename, last.tb_lineno + 1).strip()
    return f"throw {hashlib.sha256(statement.encode()).hexdigest()}\n" if statement else ""


def own_event() -> Event | None:
    """Returns the current event, unless the caller runs on another event loop than the event's."""
    event = current.get()
    return event if event is not None and event.tracker.loop is asyncio._get_running_loop() else None
