"""Finds work that no event causes, and that two processes would therefore both do: jobs, and saving at the exit."""

from __future__ import annotations

import asyncio
import signal
import sys
import threading
import traceback
import weakref
from typing import Any, Iterable, Iterator

from . import pause, ports, timers
from .hazards import EXCLUSIVE, PAUSABLE, check_ports, is_program, report
from .origin import by_event
from .patch import find

# Schedulers that can't be held (the first is APScheduler 4), and stores that cache in memory or lock in native code.
PACKAGES = ("apscheduler._schedulers", "aiocron", "shelve", "dbm.gnu", "duckdb", "plyvel")

# The coroutines in which a server idles: asyncio's and uvicorn's.
_SERVING = ("serve_forever", "main_loop")

# The tasks that a pause is expected to hold.
known: weakref.WeakSet[Any] = weakref.WeakSet()


def check(client: Any, tasks: Iterable[Any]) -> None:
    """Is called when the program's start is over. tasks are those that no event has caused."""
    for task in list(tasks):
        if own := _own_codes(task):
            may_sleep = any({"sleep", "sleep_until"} & set(code.co_names) for code in own)
            level = PAUSABLE if task in known or may_sleep or _rests(task) else EXCLUSIVE
            report(level, f"runs the task {own[0].co_name}")
            known.add(task)
    if not all(by_event(timer._context) for timer in timers.own_timers()):
        report(PAUSABLE, "runs a timer")
    check_ports()
    for name in PACKAGES:
        if name in sys.modules:
            report(EXCLUSIVE, f"uses {name}, which is made for one process")
    for why in _threads():
        report(EXCLUSIVE, why)
    for name in _stop_handlers(client):
        report(EXCLUSIVE, f"handles {name}, and may save its state then")


def busy() -> list[str]:
    """Returns the names of the jobs that are at work, or wait for something that a pause doesn't hold."""
    return [own[0].co_name for task in known if (own := _own_codes(task)) and not _rests(task)]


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


def _threads() -> Iterator[str]:
    for thread in threading.enumerate():
        is_own = any(_is_own(getattr(thread, name, None)) for name in ("run", "_target", "function"))
        if is_own and thread.ident not in ports.threads:
            yield f"runs the thread {thread.name}"
    for ident, top in sys._current_frames().items():  # such as an executor's
        frames = () if ident == threading.get_ident() or ident in ports.threads else traceback.walk_stack(top)
        for frame, _ in frames:
            if is_program(frame.f_code.co_filename):
                yield f"runs {frame.f_code.co_name} in a thread"


def _stop_handlers(client: Any) -> Iterator[str]:
    in_loop = getattr(asyncio.get_running_loop(), "_signal_handlers", {})
    for number in (signal.SIGTERM, signal.SIGINT):
        handler = in_loop[number]._callback if number in in_loop else signal.getsignal(number)
        counts = callable(handler) if number == signal.SIGTERM or number in in_loop else _is_own(handler)
        if counts and find(handler, "__module__") != "uvicorn.server":  # which only ends its server
            yield number.name
    if _is_own(client.close):
        yield "close"
    if any(_may_save(cog) for cog in (find(client, "cogs.values") or list)()):
        yield "cog_unload"
    if any(hasattr(module, "teardown") for module in (find(client, "extensions.values") or list)()):
        yield "teardown"


def _may_save(cog: Any) -> bool:
    """Reports whether a cog's cog_unload does more than end its tasks.loops, as the library's guide has it."""
    if not _is_own(find(cog, "cog_unload")):
        return False
    names = set(cog.cog_unload.__code__.co_names) - {"cancel", "stop"}
    return not all(find(type(cog), name + ".before_loop") for name in names)


def _is_own(function: Any) -> bool:
    file = find(function, "__code__.co_filename")
    return file is not None and is_program(file)


def _awaited(coroutine: Any) -> Iterator[Any]:
    """Yields the code of a coroutine, and of those that it is waiting for."""
    while hasattr(coroutine, "cr_code"):
        yield coroutine.cr_code
        coroutine = coroutine.cr_await
