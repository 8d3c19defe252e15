"""Says whether this process is paused, and keeps what waits for the end of that."""

from __future__ import annotations

import asyncio
import threading
from concurrent.futures import Future
from typing import Callable

# How often a thread that waits for an event loop checks that it still runs, in seconds.
LOOP_POLL = 0.1

# The states are named after the node's messages that lead to them.
RESUME, PAUSE, LINGER = "resume", "pause", "linger"

state = RESUME
_waiting: list[Future[None]] = []  # also keeps the tasks that wait from being collected
_lock = threading.Lock()  # guards both


def holds() -> bool:
    return state != RESUME


def enter(new: str) -> None:
    global state
    with _lock:
        state = new
        waiting = _waiting.copy()
        _waiting.clear()
    for future in waiting:
        if future.set_running_or_notify_cancel():
            future.set_result(None)


def end_of(old: str) -> Future[None]:
    """Returns a future that is done when a state has ended."""
    future: Future[None] = Future()
    with _lock:
        if state == old:
            _waiting.append(future)
        else:
            future.set_result(None)
    return future


async def wait_while(*states: str) -> None:
    while (now := state) in states:
        await asyncio.wrap_future(end_of(now))


async def resumed() -> None:
    """Returns when the process isn't paused, so in one that lingers never."""
    await wait_while(PAUSE, LINGER)


def call_in(loop: asyncio.AbstractEventLoop, call: Callable[[], object]) -> None:
    """Makes a call in the thread of an event loop, and waits for it unless that loop ends."""
    done = threading.Event()
    try:
        loop.call_soon_threadsafe(call)
        loop.call_soon_threadsafe(done.set)
    except RuntimeError:
        return  # it is closed
    while not done.wait(LOOP_POLL) and loop.is_running():
        pass
