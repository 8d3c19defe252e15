"""Finds the program's jobs: the tasks and timers that no event has caused, such as an hourly announcement.

While an old and a new process of the bot overlap during a deploy, both would do such work. So the botnode node is told
that there are jobs, and first has the old process pause. A pause holds each job at its next sleep.
"""

from __future__ import annotations

import asyncio
import weakref
from typing import Any, Iterable, Iterator

from . import pause, reports, timers
from .origin import by_event
from .patch import find
from .program import is_program

# The coroutines in which a server idles: asyncio's and uvicorn's.
_SERVING = ("serve_forever", "main_loop")
# The calls by which a job waits for its next run.
_TIMERS = frozenset({"sleep", "sleep_until", "call_later", "call_at"})

# The tasks that a pause is expected to hold.
known: weakref.WeakSet[Any] = weakref.WeakSet()


def check(tasks: Iterable[Any]) -> None:
    """Reports the program's jobs to the node.

    Is called when the program's start is over, with the tasks that no event has caused.
    """
    for task in list(tasks):
        if own := _own_codes(task):
            may_set_timer = any(_TIMERS.intersection(code.co_names) for code in own)
            if (task in known) or may_set_timer or _rests(task):
                reports.hazard(f"runs the task {own[0].co_name}")
            known.add(task)
    if not all(by_event(timer._context) for timer in timers.own_timers()):
        reports.hazard("runs a timer")


def any_busy() -> bool:
    """Reports whether a job is at work, or waits for something that a pause doesn't hold."""
    return any(_own_codes(task) and not _rests(task) for task in known)


def _own_codes(task: Any) -> list[Any]:
    """Returns the code objects of the program's coroutines in a task, the outermost first.

    The list is empty if the task is done, or if it is the task that runs the client.
    """
    codes = [] if task.done() else list(_awaited(task.get_coro()))
    own = [code for code in codes if is_program(code.co_filename)]
    connects = any(code.co_name == "connect" and code not in own for code in codes)
    return [] if connects else own


def _rests(task: Any) -> bool:
    """Reports whether a task is at rest: during a pause it can't go on, unless other code of the program wakes it."""
    codes = list(_awaited(task.get_coro()))
    last = _own_codes(task)[-1]
    inner = [code for code in codes[codes.index(last) + 1:] if code.co_name != "sleep_until"]
    if not inner:  # the program awaits a future directly, which may be other tasks
        tasks = find(task, "_fut_waiter._children") or [task._fut_waiter]
        return all(isinstance(other, asyncio.Task) and _rests_as_part(other) for other in tasks)
    if inner[0] is asyncio.Event.wait.__code__:
        # A wait for an Event is at rest, unless the program has given it a timeout.
        return "timeout" not in last.co_names
    return inner[0] is timers.sleep.__code__ or pause.resumed.__code__ in inner or _serves(inner)


def _rests_as_part(task: Any) -> bool:
    """Reports whether a task that a job awaits is at rest. It may have no code of the program."""
    if _own_codes(task):
        return _rests(task)
    codes = list(_awaited(task.get_coro()))
    return task.done() or _serves(codes) or any(code.co_name == "connect" for code in codes)


def _serves(codes: list[Any]) -> bool:
    return any(code.co_name in _SERVING for code in codes)


def _awaited(coroutine: Any) -> Iterator[Any]:
    """Yields the code object of a coroutine, and those of the coroutines that it is waiting for."""
    while hasattr(coroutine, "cr_code"):
        yield coroutine.cr_code
        coroutine = coroutine.cr_await
