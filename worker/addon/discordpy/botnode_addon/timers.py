"""Holds the program's sleeps and timers that are jobs, and counts those that an event has begun.

Any timer that no event has begun is a job, except one that a task from after the pause sets for the first time.
"""

from __future__ import annotations

import asyncio
import functools
import sys
import time
import weakref
from asyncio.tasks import sleep as real_sleep
from contextvars import ContextVar
from typing import Any, Awaitable, NamedTuple

from . import pause
from .origin import by_event
from .patch import around, find
from .program import is_program

# The library's coroutines that sleep on the program's behalf: a tasks.loop before a retry, and delete_after.
_RETRY = "_loop"
_DELETIONS = ("delete", "inner_call")
# The callbacks of a task that only keep books: a set's, a list's and an event's.
_BOOKKEEPING = ("discard", "remove", "exit")

# The tasks whose sleep has raised CancelledError because the process lingers.
ended: weakref.WeakSet[Any] = weakref.WeakSet()

_before_pause: weakref.WeakSet[Any] = weakref.WeakSet()  # the tasks that the last pause has found
_pending: set[object] = set()  # the sleeps and loops that events have begun
# Where the running code, and the code that has started it, have set timers.
_places: ContextVar[frozenset[object]] = ContextVar("botnode_places", default=frozenset())


class Sleep(NamedTuple):
    """A call of asyncio.sleep."""

    delay: float
    ends_at: float  # by time.monotonic
    is_repeated: bool  # the task, or one that has started it, has slept at the same place before


# By task, unless an event has begun it.
last_sleeps: weakref.WeakKeyDictionary[Any, Sleep] = weakref.WeakKeyDictionary()


def watch() -> None:
    """Is called before the program can import sleep by name."""
    vars(asyncio)["sleep"] = sleep


@functools.wraps(real_sleep)
async def sleep(delay: float, *args: Any, **kwargs: Any) -> Any:
    if not delay:  # it is no timer, and aiohttp has one in each request
        return await real_sleep(delay, *args, **kwargs)
    caller = sys._getframe().f_back
    if caller and caller.f_code.co_name == "sleep_until":
        caller = caller.f_back
    sleeping: Awaitable[Any] = real_sleep(delay, *args, **kwargs)
    if caller is None:
        return await sleeping
    code = caller.f_code
    own = is_program(code.co_filename)
    if by_event():
        return await (counted(sleeping) if own or code.co_name in _DELETIONS else sleeping)
    place = (code, caller.f_lasti)
    if task := asyncio.current_task():
        last_sleeps[task] = Sleep(delay, time.monotonic() + delay, place in _places.get())
    if not own and not (code.co_name == _RETRY and "/ext/tasks/" in code.co_filename):
        return await sleeping
    is_job = _is_job(place)
    result = await sleeping
    if is_job:
        await _hold_task()
    return result


async def counted(timer: Awaitable[Any]) -> Any:
    """Awaits something that an event has begun."""
    _pending.add(timer)
    try:
        return await timer
    finally:
        _pending.remove(timer)


def count() -> int:
    """Returns how many timers that events have begun are pending."""
    return len(_pending) + sum(by_event(timer._context) for timer in own_timers())


def own_timers() -> list[Any]:
    """Returns what the program has given to call_later and call_at. uvloop doesn't tell."""
    loop = asyncio.get_running_loop()
    handles = [*getattr(loop, "_scheduled", ()), *getattr(loop, "_ready", ())]
    return [handle for handle in handles if isinstance(handle, asyncio.TimerHandle) and _own_code(handle)]


def hold() -> None:
    """Begins a pause in the running event loop. Only now is call_at hooked, which every request calls."""
    loop = asyncio.get_running_loop()
    _before_pause.update(asyncio.all_tasks())
    for timer in own_timers():
        if not by_event(timer._context):
            _hold_timer(timer)
    if isinstance(loop, asyncio.BaseEventLoop) and "call_at" not in vars(loop):
        around(loop, "call_at")(_call_at)


def _is_job(place: object) -> bool:
    if place in _places.get():
        return True
    _places.set(_places.get() | {place})
    return not pause.holds() or asyncio.current_task() in _before_pause


async def _hold_task() -> None:
    await pause.wait_while(pause.PAUSE)
    task = asyncio.current_task()
    if pause.state == pause.LINGER and task not in ended and not _is_awaited(task):
        ended.add(task)
        raise asyncio.CancelledError  # so that it releases its locks
    await pause.resumed()


def _is_awaited(task: Any) -> bool:
    """Reports whether a task's end might end the program, as that of the main task or of a part of gather does."""
    return any(find(callback, "__name__") not in _BOOKKEEPING for callback, _ in task._callbacks or ())


def _own_code(timer: Any) -> Any:
    """Returns the program's code that a timer calls, or of which it makes a task."""
    for value in (timer._callback, *(timer._args or ())):
        code = find(value, "__code__") or find(value, "func.__code__") or find(value, "cr_code")
        if code and is_program(code.co_filename):
            return code
    return None


def _call_at(original: Any, /, *args: Any, **kwargs: Any) -> Any:
    timer = original(*args, **kwargs)
    if pause.holds() and not by_event(timer._context) and (code := _own_code(timer)):
        timer._context = timer._context.copy()
        if timer._context.run(_is_job, code):
            _hold_timer(timer)
    return timer


def _hold_timer(timer: Any) -> None:
    call = functools.partial(timer._callback, *timer._args)

    def fire(_: object = None) -> None:
        if (state := pause.state) != pause.RESUME:
            asyncio.wrap_future(pause.end_of(state)).add_done_callback(fire)
        elif not timer.cancelled():
            call()

    timer._callback = fire
    timer._args = ()
