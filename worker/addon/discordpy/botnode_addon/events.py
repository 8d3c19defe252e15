"""Follows the tasks and requests of each event, and reports an event when all of them have ended."""

from __future__ import annotations

import asyncio
from collections import Counter
from contextvars import ContextVar
from itertools import takewhile
from typing import Any, Awaitable, Callable

from .link import Link

# The modes of an event. The node gives the first three, and an event that was reported has the last.
RUN, HOLD, MUTE, DONE = "run", "hold", "mute", "done"

# How long a finished event waits for others to be reported with, in seconds.
BATCH_DELAY = 0.01

# How the names of the library's coroutines end that a listener starts but that are no part of its work: the timeouts
# of views and modals, tasks.loop, and a voice connection.
BACKGROUND = ("timeout_task_impl", "ModalStore.handle_timeout", "Loop._loop", "._poll_voice_ws", ".poll_voice_ws")

# The event for which the running code works. Tasks inherit it.
current: ContextVar[Event | None] = ContextVar("botnode_event", default=None)


class Event:
    """An event of the journal, from its arrival until it is finished."""

    __slots__ = ("tracker", "pos", "key", "mode", "calls", "deadline", "overdue", "requests", "_pending")

    def __init__(self, tracker: Tracker, mark: dict[str, Any]) -> None:
        self.tracker = tracker
        self.pos: int = mark.get("pos", 0)
        self.key: str | None = mark.get("key")
        self.mode: str = mark["mode"]
        self.calls: list[Callable[[], None]] = []  # what is left to do if a held event is run
        self.deadline = 0.0
        self.overdue = False  # its first deadline has passed
        self.requests = 0  # those under way that began before it was overdue
        self._pending = 0

    def enter(self) -> None:
        """Keeps the event open until the matching exit."""
        self._pending += 1

    def exit(self, _task: object = None) -> None:
        self._pending -= 1
        if self._pending == 0 and self.mode == RUN:
            self.tracker.finish(self)


class Tracker:
    """The running events of one client. Only its event loop's thread may call it."""

    def __init__(self, link: Link) -> None:
        self.loop = asyncio.get_running_loop()
        self._link = link
        self._running: dict[int, Event] = {}  # in the order of their deadlines
        self._finished: list[int] = []
        self._counts: Counter[str] = Counter()
        self._report_due = False
        self._expiry_due = False
        self._stopped = False

    def watch_tasks(self) -> None:
        """Is called before each event, since a program may set a task factory of its own whenever it likes."""
        factory = self.loop.get_task_factory()
        if not isinstance(factory, _TaskFactory):
            self.loop.set_task_factory(_TaskFactory(factory))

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

    def finish(self, event: Event) -> None:
        event.mode = DONE
        self._running.pop(event.pos, None)
        self._finished.append(event.pos)
        self._report_soon()

    def count(self, what: str) -> None:
        """Adds one to a counter of the next report: failed, late or timed_out."""
        self._counts[what] += 1
        self._report_soon()

    def stop(self) -> None:
        """Ends the reports when the client closes: a listener that is cancelled then hasn't done its work.

        The event that closes the client is finished, or a command to shut down would stop the next copy too.
        """
        event = current.get()
        self._finished = [event.pos] if event is not None and event.mode in (RUN, DONE) else []
        self._report()
        self._stopped = True

    def _report_soon(self) -> None:
        if not self._report_due:
            self._report_due = True
            self.loop.call_later(BATCH_DELAY, self._report)

    def _report(self) -> None:
        if not self._stopped and (self._finished or self._counts):
            self._link.send("done", events=self._finished, **self._counts)
        self._finished = []
        self._counts.clear()
        self._report_due = False

    def _expire(self) -> None:
        now = self.loop.time()
        for event in list(takewhile(lambda event: event.deadline <= now, self._running.values())):
            event.overdue = True
            if event.requests:  # an answer that waits behind a rate limit would be lost at the next stop
                self._set_deadline(event)
            else:
                self.count("timed_out")
                self.finish(event)
        self._expiry_due = bool(self._running)
        if self._running:
            self.loop.call_at(next(iter(self._running.values())).deadline, self._expire)


def own_event() -> Event | None:
    """Returns the current event, unless the caller runs on another event loop than the event's."""
    event = current.get()
    return event if event is not None and event.tracker.loop is asyncio._get_running_loop() else None


async def follow_request(send: Callable[..., Awaitable[Any]], /, *args: Any, **kwargs: Any) -> Any:
    """Makes a request, and keeps the current event open meanwhile, even past its deadline."""
    event = own_event()
    if event is None or event.overdue:  # a listener that never ends its requests mustn't keep it open for ever
        return await send(*args, **kwargs)
    event.requests += 1
    event.enter()
    try:
        return await send(*args, **kwargs)
    finally:
        event.requests -= 1
        event.exit()


def count_failure() -> None:
    """Records that a listener of the current event has raised an exception."""
    event = own_event()
    if event is not None:
        event.tracker.count("failed")


class _TaskFactory:
    """Keeps an event open while a task runs that was made in its context."""

    def __init__(self, previous: Any) -> None:
        self._previous = previous

    def __call__(self, loop: asyncio.AbstractEventLoop, coro: Any, **options: Any) -> asyncio.Future[Any]:
        context = options.get("context")
        event = current.get() if context is None else context.get(current)
        if event is None:
            return self._create(loop, coro, options)
        if getattr(coro, "__qualname__", "").endswith(BACKGROUND):
            token = current.set(None)
            try:
                return self._create(loop, coro, options)
            finally:
                current.reset(token)
        task = self._create(loop, coro, options)
        event.enter()
        task.add_done_callback(event.exit)
        return task

    def _create(self, loop: asyncio.AbstractEventLoop, coro: Any, options: dict[str, Any]) -> asyncio.Future[Any]:
        if self._previous is None:
            return asyncio.Task(coro, loop=loop, **options)
        task: asyncio.Future[Any] = self._previous(loop, coro, **options)
        return task
