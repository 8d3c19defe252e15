"""Tracks the work that the program begins at its start, and says whether any of it is left.

The botnode node sends no events until the program has loaded, since they would meet a bot that isn't ready.
"""

from __future__ import annotations

import asyncio
import sys
import time
import traceback
import weakref
from types import FrameType
from typing import Any

from . import source, stacks, unawaited
from .activity import Activity, Known, activity_of
from .follow import works_for_event
from .origin import by_event
from .patch import find

# How the names of the Discord library's coroutines end that work for the program: a listener, a tasks.loop, and
# disnake's registration of commands.
_LIBRARY_WORK = ("._run_event", "Loop._loop", "._prepare_application_commands")


class Loading:
    """One start of one client, from its login until the program has loaded.

    It observes the tasks, executor calls and timers that are begun meanwhile (see unawaited.py).
    """

    def __init__(self) -> None:
        self._loop = asyncio.get_running_loop()
        # The tasks that the program has begun, even if their code is a library's.
        self._begun_by_program: weakref.WeakSet[Any] = weakref.WeakSet()
        self._begun_by_event: weakref.WeakSet[Any] = weakref.WeakSet()
        # The tasks that have finished loading, whatever they do later, and the tasks that those begin.
        self._settled: weakref.WeakSet[Any] = weakref.WeakSet()
        self._executor_calls: set[Any] = set()  # the futures of the pending calls of run_in_executor
        # For each place in the program that has set a timer: when its first timer ends, by time.monotonic.
        self._timer_ends: dict[object, float] = {}
        unawaited.observe(self._loop, self)

    def close(self) -> None:
        unawaited.stop_observing(self._loop, self)
        source.forget()

    def tasks(self) -> list[Any]:
        """Returns the tasks that no event has caused."""
        tasks = asyncio.all_tasks()
        return [task for task in tasks if task not in self._begun_by_event and not works_for_event(task)]

    def has_work(self, client: Any, deadline: float) -> bool:
        """Reports whether the program is at work now. What can't end before the deadline doesn't count."""
        executors_work = len(self._executor_calls) > _count_endless_executor_calls()
        # These are the futures of client.wait_for.
        gateway_waits = {entry[0] for entries in (find(client, "_listeners") or {}).values() for entry in entries}

        def is_passive(future: Any) -> bool:
            is_endless_call = future in self._executor_calls and not executors_work
            return (future in gateway_waits) or is_endless_call

        known = Known(deadline, self._settled, is_passive)
        tasks_work = False
        # All tasks are judged, even after one was found working. A task can be seen to settle only while it sleeps.
        for task in filter(self._counts, self.tasks()):
            activity = activity_of(task, known)
            if activity == Activity.SETTLED:
                self._settled.add(task)
            elif activity == Activity.WORKING:
                tasks_work = True
        now = time.monotonic()
        timer_is_pending = any(now <= end <= deadline for end in self._timer_ends.values())
        return tasks_work or executors_work or timer_is_pending

    def _counts(self, task: Any) -> bool:
        """Reports whether a task is to be judged. The tasks that libraries begin for themselves aren't: many never end.
        """
        if task in self._settled:
            return False
        name = getattr(task.get_coro(), "__qualname__", "")
        if (task in self._begun_by_program) or name.endswith(_LIBRARY_WORK):
            return True
        return any(map(stacks.in_program, stacks.frames_of(task)))

    def _caller_is_loading(self) -> bool:
        """Reports whether the running code is a part of the start."""
        task = asyncio.current_task(self._loop)
        if by_event():
            return False
        return task is None or task not in self._settled

    def task_created(self, task: asyncio.Task[Any], caller: FrameType) -> None:
        # Finds the code that has asked for the task, but doesn't go past Handle._run, which runs a callback.
        while stacks.in_asyncio_or_addon(caller) and caller.f_back and (caller.f_code.co_name != "_run"):
            caller = caller.f_back
        if by_event():
            self._begun_by_event.add(task)
        elif not self._caller_is_loading():
            self._settled.add(task)
        elif stacks.in_program(caller):
            self._begun_by_program.add(task)

    def executor_called(self, future: asyncio.Future[Any]) -> None:
        if self._caller_is_loading():
            self._executor_calls.add(future)
            future.add_done_callback(self._executor_calls.discard)

    def timer_set(self, delay: float, caller: FrameType) -> None:
        if self._caller_is_loading():
            self._timer_ends.setdefault((caller.f_code, caller.f_lasti), time.monotonic() + delay)


def _count_endless_executor_calls() -> int:
    """Returns how many threads of executors run a server, or are in an endless loop of the program."""
    count = 0
    for top in sys._current_frames().values():
        frames = [frame for frame, _ in traceback.walk_stack(top)]
        in_executor = any(stacks.module_of(frame) == "concurrent.futures.thread" for frame in frames)
        if in_executor and any(map(_is_endless, frames)):
            count += 1
    return count


def _is_endless(frame: FrameType) -> bool:
    if stacks.in_program(frame):
        return source.is_in_endless_loop(frame)
    return frame.f_code.co_name in ("serve_forever", "run_forever")
