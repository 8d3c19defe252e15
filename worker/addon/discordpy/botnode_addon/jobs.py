"""Finds the tasks and timers that no event has caused. Two processes would both run them, so a pause holds them."""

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

# The tasks that a pause is expected to hold.
known: weakref.WeakSet[Any] = weakref.WeakSet()


def check(tasks: Iterable[Any]) -> None:
    """Is called when the program's start is over. tasks are those that no event has caused."""
    for task in list(tasks):
        if own := _own_codes(task):
            may_sleep = any({"sleep", "sleep_until"} & set(code.co_names) for code in own)
            if (task in known) or may_sleep or _rests(task):
                reports.hazard(f"runs the task {own[0].co_name}")
            known.add(task)
    if not all(by_event(timer._context) for timer in timers.own_timers()):
        reports.hazard("runs a timer")


def any_busy() -> bool:
    """Reports whether a job is at work, or waits for something that a pause doesn't hold."""
    return any(_own_codes(task) and not _rests(task) for task in known)


def _own_codes(task: Any) -> list[Any]:
    """Returns the program's coroutines in a task, unless it is over or is the one that runs the client."""
    codes = [] if task.done() else list(_awaited(task.get_coro()))
    own = [code for code in codes if is_program(code.co_filename)]
    connects = any(code.co_name == "connect" and code not in own for code in codes)
    return [] if connects else own


def _rests(task: Any) -> bool:
    """Reports whether a task's own code can't go on during a pause, unless other code of the program wakes it."""
    codes = list(_awaited(task.get_coro()))
    last = _own_codes(task)[-1]
    inner = [code for code in codes[codes.index(last) + 1:] if code.co_name != "sleep_until"]
    if not inner:  # it may await other tasks
        tasks = find(task, "_fut_waiter._children") or [task._fut_waiter]
        return all(isinstance(other, asyncio.Task) and _rests_as_part(other) for other in tasks)
    if inner[0] is asyncio.Event.wait.__code__:
        return "timeout" not in last.co_names
    return inner[0] is timers.sleep.__code__ or pause.resumed.__code__ in inner or _serves(inner)


def _rests_as_part(task: Any) -> bool:
    if _own_codes(task):
        return _rests(task)
    codes = list(_awaited(task.get_coro()))
    return task.done() or _serves(codes) or any(code.co_name == "connect" for code in codes)


def _serves(codes: list[Any]) -> bool:
    return any(code.co_name in _SERVING for code in codes)


def _awaited(coroutine: Any) -> Iterator[Any]:
    """Yields the code of a coroutine, and of those that it is waiting for."""
    while hasattr(coroutine, "cr_code"):
        yield coroutine.cr_code
        coroutine = coroutine.cr_await
