"""Keeps the events that run, and reports each when nothing keeps it open any more, or its time is up."""

from __future__ import annotations

import asyncio
import sys
import traceback
from collections import Counter
from contextvars import ContextVar
from itertools import takewhile
from typing import Any, Callable

from .link import Link

# The modes of an event. The node gives the first four, and an event that was reported has the last.
RUN, HOLD, MUTE, FEED, DONE = "run", "hold", "mute", "feed", "done"

# The least time between two reports, in seconds. Each costs a system call and often a wake-up.
REPORT_INTERVAL = 0.025

# How much of an error's text the node is told.
ERROR_LENGTH = 500

# How many of its innermost calls.
STACK_DEPTH = 30

# The event for which the running code works. Tasks inherit it.
current: ContextVar[Event | None] = ContextVar("botnode_event", default=None)


class Event:
    """An event of the journal, from its arrival until it is finished."""

    __slots__ = ("tracker", "pos", "key", "mode", "calls", "deadline", "overdue", "requests", "pending", "on_rest")

    def __init__(self, tracker: Tracker, mark: dict[str, Any]) -> None:
        self.tracker = tracker
        self.pos: int = mark.get("pos", 0)
        self.key: str | None = mark.get("key")
        self.mode: str = mark["mode"]
        self.calls: list[Callable[[], None]] = []  # what is left to do if a held event is run
        self.deadline = 0.0
        self.overdue = False  # its first deadline has passed
        self.requests = 0  # those under way that began before it was overdue
        self.pending = 0  # its listeners, tasks and requests, also after it is finished
        self.on_rest: Callable[[Event], None] | None = None  # is called whenever pending becomes 0

    def enter(self) -> None:
        """Keeps the event open until the matching exit."""
        self.pending += 1

    def exit(self, task: object = None) -> None:
        """Is also a task's callback. A task may have been cancelled by a stop, so its report waits for Tracker.stop."""
        error = getattr(task, "_exception", None)  # exception() would keep asyncio from logging it
        if isinstance(error, SystemExit):
            self.tracker.exit(self, error)
        self.pending -= 1
        if self.pending > 0:
            return
        if self.mode == RUN:
            self.tracker.finish(self, may_wait=task is not None)
        if self.on_rest is not None:
            self.on_rest(self)


class Tracker:
    """The running events of one client. Only its event loop's thread may call it."""

    def __init__(self, link: Link) -> None:
        self.loop = asyncio.get_running_loop()
        self._link = link
        self._running: dict[int, Event] = {}  # in the order of their deadlines
        self._finished: list[int] = []
        self._counts: Counter[str] = Counter()
        self._reported_at = 0.0
        self._report_due = False
        self._expiry_due = False
        self.stopped = False  # the client is closed, until it logs in again

    def start(self, event: Event) -> None:
        """Lets an event run."""
        event.mode = RUN
        self._set_deadline(event)

    def _set_deadline(self, event: Event) -> None:
        event.deadline = self.loop.time() + self._link.event_timeout
        self._running.pop(event.pos, None)
        self._running[event.pos] = event
        if self._link.event_timeout and not self._expiry_due:
            self._expiry_due = True
            self.loop.call_at(event.deadline, self._expire)

    def finish(self, event: Event, may_wait: bool) -> None:
        event.mode = DONE
        self._running.pop(event.pos, None)
        self._finished.append(event.pos)
        if may_wait or self._report_due or self.loop.time() < self._reported_at + REPORT_INTERVAL:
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
            why = "".join(traceback.format_exception_only(type(error), error)).strip()
            self._link.send("error", event=event.pos, why=why[:ERROR_LENGTH], stack=_calls_of(error))

    def make_final(self, event: Event, exits: bool = False, **cause: str) -> None:
        """Tells the node that this run is the event's last, however it ends."""
        if event.mode == RUN:
            self._link.send("final", event=event.pos, exits=exits, **cause)

    def exit(self, event: Event, error: SystemExit) -> None:
        """Is called when an event ends the process. It would end the next one too."""
        if error.code:
            self.make_final(event, exits=True, why=f"SystemExit: {error}"[:ERROR_LENGTH], stack=_calls_of(error))
        else:
            self.quit(event)

    def quit(self, cause: Event | None) -> None:
        """Tells the node that the program logs out on purpose, which finishes the events that it has begun."""
        if not self.stopped:
            self._link.send("quit", event=cause.pos if cause else 0, events=[*self._finished, *self._running])
        self.stopped = True

    def stop(self) -> None:
        """Ends the reports when the client closes. A listener that a crash cancels hasn't done its work."""
        event, error = current.get(), sys.exc_info()[1]
        if event is not None or error is None:
            self.quit(event)
        self.stopped = True

    def _report_soon(self) -> None:
        if not self._report_due:
            self._report_due = True
            self.loop.call_later(REPORT_INTERVAL, self._report)

    def _report(self) -> None:
        if not self.stopped and (self._finished or self._counts):
            if self._link.before_done:
                self._link.before_done()
            self._link.send("done", events=self._finished, **self._counts)
        self._finished = []
        self._counts.clear()
        self._reported_at = self.loop.time()
        self._report_due = False

    def _expire(self) -> None:
        now = self.loop.time()
        for event in list(takewhile(lambda event: event.deadline <= now, self._running.values())):
            event.overdue = True
            if event.requests:  # an answer that waits behind a rate limit would be lost at the next stop
                self._set_deadline(event)
            else:
                self.count("timed_out")
                self.finish(event, may_wait=True)
        self._expiry_due = bool(self._running)
        if self._running:
            self.loop.call_at(next(iter(self._running.values())).deadline, self._expire)


def _calls_of(error: BaseException) -> str:
    """Returns a traceback without its source lines, which would have to be read from disk."""
    raised = list(traceback.walk_tb(error.__traceback__))
    calls = (raised or list(traceback.walk_stack(sys._getframe()))[::-1])[-STACK_DEPTH:]  # os._exit raises nothing
    return "".join(f'  File "{f.f_code.co_filename}", line {line}, in {f.f_code.co_name}\n' for f, line in calls)


def own_event() -> Event | None:
    """Returns the current event, unless the caller runs on another event loop than the event's."""
    event = current.get()
    return event if event is not None and event.tracker.loop is asyncio._get_running_loop() else None
