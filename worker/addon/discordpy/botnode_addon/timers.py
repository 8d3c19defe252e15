"""Hooks the program's sleeps and timers, for a deploy in which the bot's next process starts beside this one.

A timer that an event has begun, such as one that ends a poll, exists only in this process. It is counted, and the
process stays until it has run.

Any other timer is a job, such as an hourly announcement, which the next process has too. The botnode node pauses this
process, and the pause holds the job when its timer is due. There is one exception: a task that began after the pause
may sleep once at each place, since it isn't known to be periodic.

The hooks also add up for how long some code has slept. After PAUSES it is in the background, and no part of loading.
"""

from __future__ import annotations

import asyncio
import contextlib
import functools
import math
import sys
import time
import weakref
from asyncio.tasks import sleep as real_sleep
from contextvars import Context, ContextVar, copy_context
from typing import Any, Awaitable, Iterator

from . import pause
from .events import RUN, Event, current, own_event
from .origin import by_event
from .patch import around, find
from .program import is_program
from .stacks import in_discord_library

# The library's coroutines that sleep on the program's behalf: a tasks.loop before a retry, and those of delete_after.
_RETRY = "_loop"
_DELETIONS = ("delete", "inner_call")
# The names of a task's done callbacks that only keep books, and don't await it: those of a set, a list and an Event,
# and that of background.py.
_BOOKKEEPING = ("discard", "remove", "exit", "_check_later")

# The tasks whose sleep has raised CancelledError, because the next process has taken over for good.
ended: weakref.WeakSet[Any] = weakref.WeakSet()

_before_pause: weakref.WeakSet[Any] = weakref.WeakSet()  # the tasks that existed when the last pause began
# The sleeps and loops that events have begun, each with its event, and with when it ends by time.monotonic.
_pending: dict[object, tuple[Event | None, float]] = {}
# When such a sleep has woken a task of a finished event. The task may be at the work for which it has slept.
_woken: weakref.WeakKeyDictionary[Any, float] = weakref.WeakKeyDictionary()
# The places in the source at which the running code, or the code that has started it, has set timers.
_places: ContextVar[frozenset[object]] = ContextVar("botnode_places", default=frozenset())

# How soon a timer has to be due for a drain to wait for it, in seconds.
LONGEST_TIMER = 10.0
# How long the node waits for an event of a backlog. A command that sleeps no longer may yet save what it has read.
LONGEST_WORK = 5.0
# How long the sleeps and timers that lead to some code may last in all, in seconds. Later code is in the background.
PAUSES = 2.0
# How long they have lasted for the running code.
_paused: ContextVar[float] = ContextVar("botnode_paused", default=0.0)
in_background: weakref.WeakSet[Any] = weakref.WeakSet()  # the tasks
# Those of them that a short sleep has led there, together with the sleeps before it.
slept_too_often: weakref.WeakSet[Any] = weakref.WeakSet()
_logging_in: weakref.WeakSet[Any] = weakref.WeakSet()


def watch() -> None:
    """Replaces asyncio.sleep. Is called before the program can import that function by name."""
    vars(asyncio)["sleep"] = sleep


@functools.wraps(real_sleep)
async def sleep(delay: float, *args: Any, **kwargs: Any) -> Any:
    if not delay:  # sleep(0) is no timer, and aiohttp has one in each request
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
        if (code.co_name in _DELETIONS) or not in_discord_library(caller):
            _pause_in_event(delay)
        return await (counted(sleeping, delay) if own or code.co_name in _DELETIONS else sleeping)
    place = (code, caller.f_lasti)
    is_retry_of_loop = code.co_name == _RETRY and "/ext/tasks/" in code.co_filename
    # The other sleeps of the Discord library are a part of a request, as for a rate limit.
    if is_retry_of_loop or not in_discord_library(caller):
        _pause(delay)
    if not own and not is_retry_of_loop:
        return await sleeping
    is_job = _is_job(place)
    result = await sleeping
    if is_job:
        await _hold_task()
    return result


def _pause(delay: float) -> None:
    task = asyncio.current_task()
    if (task is None) or (task in _logging_in):
        return
    if (delay <= PAUSES) and (not runs_in_background()) and (not is_short_pause(delay)):
        slept_too_often.add(task)
    _paused.set(_paused.get() + delay)
    if runs_in_background():
        in_background.add(task)


def _pause_in_event(delay: float) -> None:
    """Tells pace.py when an event that it watches begins a long sleep, which leads into the background."""
    if (delay > LONGEST_WORK) and (event := own_event()) and event.on_rest:
        _pause(delay)
        event.on_rest(event)


def runs_in_background() -> bool:
    return not is_short_pause(0)


def is_short_pause(delay: float) -> bool:
    """Reports whether the running code would still be in the foreground after a timer."""
    task = asyncio._get_running_loop() and asyncio.current_task()
    return (_paused.get() + delay <= PAUSES) and (task not in in_background)


def context_after(delay: float) -> Context:
    """Returns the context for the callback of a timer that the running code sets."""
    context = copy_context()
    context.run(_paused.set, _paused.get() + delay if is_short_pause(delay) else math.inf)
    return context


@contextlib.contextmanager
def logging_in() -> Iterator[None]:
    """Keeps the running task in the foreground: all listeners descend from it, however long it sleeps before that."""
    task = asyncio.current_task()
    _paused.set(0.0)
    in_background.discard(task)
    _logging_in.add(task)
    try:
        yield
    finally:
        _logging_in.discard(task)


async def counted(timer: Awaitable[Any], delay: float = math.inf) -> Any:
    """Awaits a sleep or a loop that an event has begun, and counts it as pending meanwhile."""
    _pending[timer] = (current.get(), time.monotonic() + delay)
    if task := asyncio.current_task():
        _woken.pop(task, None)
    try:
        return await timer
    finally:
        event, due = _pending.pop(timer)
        if task and ((event is None) or (event.mode != RUN)):
            _woken[task] = due


def count() -> int:
    """Returns how many timers that events have begun are pending."""
    return len(_pending) + sum(by_event(timer._context) for timer in own_timers())


def due_in_ms() -> int:
    """Returns how soon the last of the timers that a drain waits for is due, or 0 if there is none."""
    timers = [*_pending.values(), *((None, due) for task, due in _woken.items() if not task.done())]
    for timer in _all_timers():
        # The coroutine may be the library's, as in call_later(5, asyncio.create_task, channel.delete()).
        is_own = _own_code(timer) or any(map(asyncio.iscoroutine, timer._args or ()))
        if is_own and by_event(timer._context):
            timers.append((timer._context.get(current), timer.when()))
    now = time.monotonic()
    # The node decides by itself how long it waits for a running event. A timer that is overdue has yet to run.
    delays = [due - now for event, due in timers if (event is None) or (event.mode != RUN)]
    return max((max(math.ceil(delay * 1000), 1) for delay in delays if abs(delay) <= LONGEST_TIMER), default=0)


def own_timers() -> list[Any]:
    """Returns the pending timers that the program has set with call_later and call_at."""
    return [timer for timer in _all_timers() if _own_code(timer)]


def _all_timers() -> list[Any]:
    """Returns the running event loop's timers. With uvloop there are none."""
    loop = asyncio.get_running_loop()
    handles = [*getattr(loop, "_scheduled", ()), *getattr(loop, "_ready", ())]
    return [handle for handle in handles if isinstance(handle, asyncio.TimerHandle)]


def hold() -> None:
    """Begins a pause in the running event loop.

    call_at is hooked only now, since every request calls it and would pay for the hook.
    """
    loop = asyncio.get_running_loop()
    _before_pause.update(asyncio.all_tasks())
    for timer in own_timers():
        if not by_event(timer._context):
            _hold_timer(timer)
    if isinstance(loop, asyncio.BaseEventLoop) and "call_at" not in vars(loop):
        around(loop, "call_at")(_call_at)


def _is_job(place: object) -> bool:
    """Reports whether a timer that is being set at a place in the source is a job, and remembers the place."""
    if place in _places.get():
        return True
    _places.set(_places.get() | {place})
    return not pause.holds() or asyncio.current_task() in _before_pause


async def _hold_task() -> None:
    """Holds a job whose sleep has ended, until the pause is over. If the process is paused for good, it ends the job.
    """
    await pause.wait_while(pause.PAUSE)
    task = asyncio.current_task()
    if pause.state == pause.LINGER and task not in ended and not _is_awaited(task):
        ended.add(task)
        raise asyncio.CancelledError  # so that the task releases its locks
    await pause.resumed()


def _is_awaited(task: Any) -> bool:
    """Reports whether a task's end might end the program, as that of the main task or of a part of gather does."""
    return any(find(callback, "__name__") not in _BOOKKEEPING for callback, _ in task._callbacks or ())


def _own_code(timer: Any) -> Any:
    """Returns the program's code that a timer calls, or of which it makes a task. Returns None if there is none."""
    for value in (timer._callback, *(timer._args or ())):
        code = find(value, "__code__") or find(value, "func.__code__") or find(value, "cr_code")
        if code and is_program(code.co_filename):
            return code
    return None


def _call_at(original: Any, /, *args: Any, **kwargs: Any) -> Any:
    """Replaces loop.call_at from the first pause on, and holds the jobs that are set during a pause."""
    timer = original(*args, **kwargs)
    if pause.holds() and not by_event(timer._context) and (code := _own_code(timer)):
        timer._context = timer._context.copy()
        if timer._context.run(_is_job, code):
            _hold_timer(timer)
    return timer


def _hold_timer(timer: Any) -> None:
    """Makes a timer that is due during a pause call back only when the pause is over."""
    call = functools.partial(timer._callback, *timer._args)

    def fire(_: object = None) -> None:
        if (state := pause.state) != pause.RESUME:
            asyncio.wrap_future(pause.end_of(state)).add_done_callback(fire)
        elif not timer.cancelled():
            call()

    timer._callback = fire
    timer._args = ()
