"""Tracks the work that the program begins at its start, and says whether any of it is left.

The botnode node holds commands back until the program has loaded, since they would meet a bot that isn't ready. What a
listener awaits counts up to the load timeout, and all else for PATIENCE after that.
"""

from __future__ import annotations

import asyncio
import os
import time
import weakref
from types import FrameType
from typing import Any

from . import stacks, timers, unawaited
from .activity import Operation, operations_of
from .follow import works_for_event
from .origin import by_event
from .patch import find

# How long something counts that may never end, in seconds: a query without an answer, or work that no listener awaits.
PATIENCE = 5.0

_LISTENER = "._run_event"
# How the names of the Discord library's coroutines end that work for the program: a listener, a tasks.loop, and
# disnake's registration of commands.
_LIBRARY_WORK = (_LISTENER, "Loop._loop", "._prepare_application_commands")


class Loading:
    """One start of one client, from its login until the program has loaded.

    It observes the tasks, executor calls and timers that are begun meanwhile (see unawaited.py).
    """

    def __init__(self) -> None:
        self._loop = asyncio.get_running_loop()
        # The tasks that the program has begun, even if their code is a library's.
        self._begun_by_program: weakref.WeakSet[Any] = weakref.WeakSet()
        self._begun_by_event: weakref.WeakSet[Any] = weakref.WeakSet()
        self._executor_calls: set[Any] = set()  # the futures of the pending calls of run_in_executor
        self._timers: list[tuple[float, asyncio.TimerHandle, str]] = []  # each with its end, and its place in the code
        self._first_seen: weakref.WeakKeyDictionary[Any, float] = weakref.WeakKeyDictionary()  # by future
        self._awaited_by_listeners: set[Any] = set()  # the futures, at the last check
        self._listeners_advanced_at = 0.0
        self._listener_worked_at: float | None = None  # is None before the first check
        self.has_lost_patience = False  # at the last check the program had work that no longer counted
        unawaited.observe(self._loop, self)

    def close(self) -> None:
        unawaited.stop_observing(self._loop, self)

    def tasks(self) -> list[Any]:
        """Returns the tasks that no event has caused."""
        tasks = asyncio.all_tasks()
        return [task for task in tasks if task not in self._begun_by_event and not works_for_event(task)]

    def waits_for(self, client: Any) -> str | None:
        """Returns words for the log for some work that the program is doing now, or None if it has none that counts."""
        now = time.monotonic()
        # These are the futures of client.wait_for.
        gateway_waits = {entry[0] for entries in (find(client, "_listeners") or {}).values() for entry in entries}
        of_listeners: list[Operation] = []
        others: list[Operation] = []
        for task in filter(self._counts, self.tasks()):
            operations = of_listeners if _name_of(task).endswith(_LISTENER) else others
            operations.extend(operations_of(task, gateway_waits.__contains__))
        others.extend(Operation("a call in an executor", future) for future in self._executor_calls)
        self._timers = [(end, timer, place) for end, timer, place in self._timers if now <= end]
        others.extend(Operation(f"a timer in {place}") for _, timer, place in self._timers if not timer.cancelled())

        # As long as one of the things that the listeners await ends now and then, all of them count.
        awaited = {operation.future for operation in of_listeners}
        if (awaited != self._awaited_by_listeners) or (None in awaited):
            self._awaited_by_listeners = awaited
            self._listeners_advanced_at = now
        if now - self._listeners_advanced_at >= PATIENCE:
            of_listeners = []
        others = [operation for operation in others if self._may_end_soon(operation, now)]
        if of_listeners or (self._listener_worked_at is None):
            self._listener_worked_at = now
        counted = [*of_listeners, *others]
        self.has_lost_patience = bool(counted) and (now - self._listener_worked_at >= PATIENCE)
        return counted[0].what if counted and not self.has_lost_patience else None

    def sleeps_too_long(self) -> bool:
        """Reports whether work that may be loading goes on, and has ceased to count because of its sleeps."""
        return any(
            (task in timers.slept_too_often) or (task in timers.in_background and _name_of(task).endswith(_LISTENER))
            for task in filter(self._counts, self.tasks())
        )

    def _may_end_soon(self, operation: Operation, now: float) -> bool:
        return (operation.future is None) or (now - self._first_seen.setdefault(operation.future, now) < PATIENCE)

    def _counts(self, task: Any) -> bool:
        """Reports whether a task is to be judged. The tasks that libraries begin for themselves aren't: many never end.
        """
        if (task in self._begun_by_program) or _name_of(task).endswith(_LIBRARY_WORK):
            return True
        return any(map(stacks.in_program, stacks.frames_of(task)))

    def task_created(self, task: asyncio.Task[Any], caller: FrameType) -> None:
        # Finds the code that has asked for the task, but doesn't go past Handle._run, which runs a callback.
        while stacks.in_asyncio_or_addon(caller) and caller.f_back and (caller.f_code.co_name != "_run"):
            caller = caller.f_back
        if by_event():
            self._begun_by_event.add(task)
        elif timers.runs_in_background():
            timers.in_background.add(task)
        elif stacks.in_program(caller):
            self._begun_by_program.add(task)

    def executor_called(self, future: asyncio.Future[Any]) -> None:
        if (not by_event()) and (not timers.runs_in_background()):
            self._executor_calls.add(future)
            future.add_done_callback(self._executor_calls.discard)

    def timer_set(self, timer: asyncio.TimerHandle, delay: float, caller: FrameType) -> None:
        if (not by_event()) and timers.is_short_pause(delay):
            place = f"{os.path.basename(caller.f_code.co_filename)}:{caller.f_lineno}"
            self._timers.append((time.monotonic() + delay, timer, place))


def _name_of(task: Any) -> str:
    return str(getattr(task.get_coro(), "__qualname__", ""))
