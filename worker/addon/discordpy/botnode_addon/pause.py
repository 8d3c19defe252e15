"""Says whether this process is paused, and lets code wait for the end of a pause.

The botnode node pauses a process during a deploy, before the bot's next process starts beside it. A pause doesn't stop
the process: it only holds its periodic jobs and closes its ports.
"""

from __future__ import annotations

import asyncio
import threading
from concurrent.futures import Future
from typing import Callable

# How often a thread that waits for an event loop checks that it still runs, in seconds.
LOOP_POLL = 0.1

# The states are named after the node's messages that lead to them.
RESUME = "resume"  # the process isn't paused
PAUSE = "pause"  # it is paused while the next process starts, and resumes if that one fails
LINGER = "linger"  # it is paused for good, since the next process has taken over

state = RESUME
# The futures that end_of has returned. They also keep the tasks that await them from being collected.
_waiting: list[Future[None]] = []
_lock = threading.Lock()  # guards state and _waiting


def holds() -> bool:
    """Reports whether the process is paused, so that its jobs are to be held."""
    return state != RESUME


def enter(new: str) -> None:
    """Changes the state, and wakes all that wait for the end of the old one."""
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
    """Returns when the process isn't paused. In a process that lingers, it never returns."""
    await wait_while(PAUSE, LINGER)


def call_in(loop: asyncio.AbstractEventLoop, call: Callable[[], object]) -> None:
    """Makes a call in the thread of an event loop, and waits for it unless that loop ends."""
    done = threading.Event()
    try:
        loop.call_soon_threadsafe(call)
        loop.call_soon_threadsafe(done.set)
    except RuntimeError:
        return  # the loop is closed
    while not done.wait(LOOP_POLL) and loop.is_running():
        pass
