"""Tells the botnode node when an event of a backlog is idle: when none of its work is left, awaited or not.

After a restart, the node sends the events that have piled up one after the other, so that two commands which were
seconds apart don't run at once. The report lets the next event go without further waiting.
A sleep of over five seconds is no work, and neither is what follows it.
"""

from __future__ import annotations

import asyncio
from contextvars import Context
from functools import partial
from types import FrameType
from typing import Any, Iterable

from . import stacks, unawaited
from .events import Event, Tracker, own_event
from .follow import works_for_event
from .link import Link
from .timers import in_background, is_short_pause, runs_in_background

# How long an event is watched, in seconds. The node counts it for 5 s, after a wait of up to 10 s for a rate limit.
WATCH_TIMEOUT = 15.0
# How often an event with a task in the background is checked. No hook tells when its other tasks come to await that.
POLL_INTERVAL = 0.02


class Pace:
    """Watches those events of one client for which the node wants to know when they are idle."""

    def __init__(self, tracker: Tracker, link: Link) -> None:
        self._tracker = tracker
        self._loop = tracker.loop
        self._link = link
        self._asked: set[int] = set()  # the positions of such events that haven't begun
        self._watched: dict[Event, _Work] = {}
        self._to_check: list[Event] = []  # the events that may be idle; not empty while a report is due
        self._is_polling = False

    def ask(self, positions: Iterable[int]) -> None:
        self._asked.update(positions)

    def drop(self, pos: int) -> None:
        self._asked.discard(pos)

    def begin(self, event: Event) -> None:
        """Is called before any event runs, and begins to watch the event if the node has asked for that."""
        if event.pos not in self._asked:
            return
        self._asked.remove(event.pos)
        self._watched[event] = _Work(self._loop.call_later(WATCH_TIMEOUT, self._forget, event))
        event.on_rest = self._check_soon
        unawaited.observe(self._loop, self)

    def task_created(self, task: asyncio.Task[Any], caller: FrameType) -> None:
        # An event counts its tasks itself, except for a tasks.loop that it starts. The end of that work can't be seen.
        if getattr(task.get_coro(), "__qualname__", "").endswith("Loop._loop"):
            never_idle()
        event = own_event()
        if (event is not None) and (event in self._watched):
            self._watched[event].tasks.append(task)
            if runs_in_background():
                in_background.add(task)

    def executor_called(self, future: asyncio.Future[Any]) -> None:
        event = own_event()
        if (event is not None) and (event in self._watched) and not runs_in_background():
            self._watched[event].unawaited += 1
            future.add_done_callback(partial(self._end_unawaited, event))

    def timer_set(self, timer: asyncio.TimerHandle, delay: float, caller: FrameType) -> None:
        event = own_event()
        if (event is not None) and (event in self._watched) and is_short_pause(delay):
            self._watched[event].unawaited += 1
            self._loop.call_later(delay, self._end_unawaited, event)  # this timer is due just after the program's

    def _end_unawaited(self, event: Event, future: object = None) -> None:
        if work := self._watched.get(event):
            work.unawaited -= 1
            self._check_soon(event)

    def _check_soon(self, event: Event) -> None:
        """Has an event checked after the callbacks that are due, since those may begin more work."""
        if not self._to_check:
            self._loop.call_soon(self._report, context=Context())
        self._to_check.append(event)

    def _report(self) -> None:
        idle = [event for event in dict.fromkeys(self._to_check) if self._is_idle(event)]
        self._to_check = []
        for event in idle:
            self._forget(event)
        if idle and not self._tracker.stopped:
            self._link.send("idle", events=[event.pos for event in idle])
        if (not self._is_polling) and any(work.has_sleeper() for work in self._watched.values()):
            self._is_polling = True
            self._loop.call_later(POLL_INTERVAL, self._poll)

    def _poll(self) -> None:
        self._is_polling = False
        for event in self._watched:
            self._check_soon(event)

    def _is_idle(self, event: Event) -> bool:
        if event.on_rest is None:  # the event is no longer watched, or never_idle was called
            return False
        work = self._watched[event]
        return (event.pending <= event.waits_for_users + work.count_asleep()) and (work.unawaited == 0)

    def _forget(self, event: Event) -> None:
        event.on_rest = None
        self._watched.pop(event).expiry.cancel()
        if not self._watched:
            unawaited.stop_observing(self._loop, self)


class _Work:
    """What is known of a watched event."""

    def __init__(self, expiry: asyncio.TimerHandle) -> None:
        self.expiry = expiry
        self.unawaited = 0  # the event's calls of executors and its timers that are pending
        self.tasks: list[asyncio.Task[Any]] = []

    def has_sleeper(self) -> bool:
        return any(task in in_background for task in self.tasks)

    def count_asleep(self) -> int:
        """Returns how many of the tasks that Event.pending counts are asleep."""
        if not self.has_sleeper():
            return 0
        return sum(works_for_event(task) and _is_asleep(task) for task in self.tasks if not task.done())


def _is_asleep(future: Any, waiters: tuple[Any, ...] = ()) -> bool:
    """Reports whether a future is a task that is in the background, or awaits only such tasks.

    waiters are the tasks that await this one.
    """
    if future in in_background:
        return True
    awaited = getattr(future, "_fut_waiter", None)
    if (awaited is None) or awaited.done() or (future in waiters):
        return False
    frames = stacks.frames_of(future)
    parts = stacks.futures_of(future, frames[-1]) if frames else []
    pending = [part for part in parts if asyncio.isfuture(part) and not part.done()]
    return bool(pending) and all(_is_asleep(part, (*waiters, future)) for part in pending)


def never_idle() -> None:
    """Is called when the current event causes work whose end can't be seen.

    The event is then never reported as idle, and the node goes on after its own time limit.
    """
    if event := own_event():
        event.on_rest = None


def note_wait_for_user() -> None:
    """Is called when the current event begins to await a user, which is no work that later events should wait for."""
    if (event := own_event()) and event.on_rest:
        event.waits_for_users += 1
        event.on_rest(event)
