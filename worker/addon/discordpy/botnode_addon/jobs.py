"""Finds work that no event causes, and that two processes would therefore both do: jobs, and saving at the exit."""

from __future__ import annotations

import asyncio
import signal
import sys
import threading
import traceback
from typing import Any, Iterable, Iterator

from .hazards import EXCLUSIVE, is_program, report
from .patch import find

# Schedulers, and stores that cache in memory or lock in native code.
PACKAGES = ("apscheduler", "aiocron", "schedule", "shelve", "dbm.gnu", "duckdb", "plyvel")


def check(client: Any, tasks: Iterable[Any]) -> None:
    """Is called when the program's start is over. tasks are those that no event has caused."""
    for why in _reasons(client, tasks):
        report(EXCLUSIVE, why)


def _reasons(client: Any, tasks: Iterable[Any]) -> Iterator[str]:
    for name in PACKAGES:
        if name in sys.modules:
            yield f"uses {name}, which is made for one process"
    for task in [task for task in tasks if not task.done()]:
        codes = list(_awaited(task.get_coro()))
        own = [code for code in codes if is_program(code.co_filename)]
        connects = any(code.co_name == "connect" and code not in own for code in codes)
        if own and not connects:
            yield f"runs the task {own[0].co_name}"
    for timer in getattr(asyncio.get_running_loop(), "_scheduled", ()):
        if _is_own(timer._callback):
            yield "runs a timer"
    for thread in threading.enumerate():
        if any(_is_own(getattr(thread, name, None)) for name in ("run", "_target", "function")):
            yield f"runs the thread {thread.name}"
    for ident, top in sys._current_frames().items():  # such as an executor's
        frames = () if ident == threading.get_ident() else traceback.walk_stack(top)
        for frame, _ in frames:
            if is_program(frame.f_code.co_filename):
                yield f"runs {frame.f_code.co_name} in a thread"
    for name in _stop_handlers(client):
        yield f"handles {name}, and may save its state then"


def _stop_handlers(client: Any) -> Iterator[str]:
    if callable(signal.getsignal(signal.SIGTERM)):
        yield "SIGTERM"
    in_loop = getattr(asyncio.get_running_loop(), "_signal_handlers", ())
    if signal.SIGINT in in_loop or _is_own(signal.getsignal(signal.SIGINT)):
        yield "SIGINT"
    if _is_own(client.close):
        yield "close"
    if any(_is_own(find(cog, "cog_unload")) for cog in (find(client, "cogs.values") or list)()):
        yield "cog_unload"
    if any(hasattr(module, "teardown") for module in (find(client, "extensions.values") or list)()):
        yield "teardown"


def _is_own(function: Any) -> bool:
    file = find(function, "__code__.co_filename")
    return file is not None and is_program(file)


def _awaited(coroutine: Any) -> Iterator[Any]:
    """Yields the code of a coroutine, and of those that it is waiting for."""
    while hasattr(coroutine, "cr_code"):
        yield coroutine.cr_code
        coroutine = coroutine.cr_await
