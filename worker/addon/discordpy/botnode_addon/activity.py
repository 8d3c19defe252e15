"""Judges, from where an asyncio task is suspended, whether it may still be loading the bot's data.

The botnode node sends no events until the program has loaded. A task that awaits a request, a query or a short pause is
worth waiting for. A task that awaits an event is not, and neither is one that has gone into the background.
"""

from __future__ import annotations

import asyncio
import os
from types import FrameType
from typing import Any, Callable, Iterator, NamedTuple

from . import blocking, stacks, timers

# The Discord library's coroutines that wait for the gateway, and the modules of its clients in which they count. The
# connect of a voice client doesn't count: it is work, and the node answers it while the program loads.
_GATEWAY_WAITS = ("connect", "wait_until_ready")
_CLIENT_MODULES = (".client", ".shard", ".bot")
# The library's coroutines that run a listener, or a part of a tasks.loop.
_RUNNERS = ("_run_event", "_loop", "_call_loop_function")
# The modules of Event, Lock, Queue and their kind.
_SYNCHRONIZATION = ("asyncio.locks", "asyncio.queues")


class Operation(NamedTuple):
    """Something that a task awaits."""

    what: str  # names it for the log
    future: Any = None  # is set unless the operation is sure to end


def operations_of(task: Any, is_passive: Callable[[Any], bool], waiters: tuple[Any, ...] = ()) -> Iterator[Operation]:
    """Yields what a task is waiting for, also through other tasks.

    is_passive reports whether a future stands for something other than work. waiters are the tasks that await this one.
    """
    frames = stacks.frames_of(task)
    if _is_past_first_run(task, frames):
        timers.in_background.add(task)
    if (task in timers.in_background) or (task in waiters):
        return
    called = _called_by_program(frames)
    in_libraries = [frame for frame in called if not stacks.in_asyncio_or_addon(frame)]
    place = _place(frames)
    if (not frames) or (task._fut_waiter is None) or task._fut_waiter.done():
        yield Operation(f"work in {place}")
    elif any(map(_awaits_client_or_user, called)) or blocking.is_blocking_read(frames[-1]):
        return
    elif any(map(stacks.in_discord_library, in_libraries[:1])):
        yield Operation("requests to Discord")
    elif any(frame.f_code is timers.sleep.__code__ for frame in called):
        yield Operation(f"a timer in {place}")
    elif in_libraries:  # even a driver's locks and queues count as work, since they are a part of its query
        yield Operation(f"{stacks.package_of(in_libraries[0])} in {place}", task._fut_waiter)
    elif not any(stacks.module_of(frame) in _SYNCHRONIZATION for frame in called):
        # A wait for a lock or a queue doesn't count. If another task is going to end that wait, that task counts.
        for future in stacks.futures_of(task, frames[-1]):
            if (not asyncio.isfuture(future)) or future.done() or is_passive(future):
                continue
            if hasattr(future, "_fut_waiter"):
                yield from operations_of(future, is_passive, (*waiters, task))
            else:
                yield Operation(f"work in {place}", future)


def _called_by_program(frames: list[FrameType]) -> list[FrameType]:
    """Returns the frames below the program's innermost one, which show what the program is waiting for.

    If the task has no frame of the program, it may run a listener or a loop of a cog that was installed as a package.
    The frame of that listener or loop then counts as the program's.
    """
    own = [frame for frame in frames if stacks.in_program(frame)]
    others = [frame for frame in frames if not stacks.in_asyncio_or_addon(frame)]
    if (not own) and others and (others[0].f_code.co_name in _RUNNERS):
        outermost = [frame for frame in others if frame.f_code.co_name not in _RUNNERS][:1]
        own = [frame for frame in outermost if not stacks.in_discord_library(frame)]
    return frames[frames.index(own[-1]) + 1:] if own else frames


def _place(frames: list[FrameType]) -> str:
    """Returns the file and the line at which the program waits."""
    for frame in reversed(frames):
        if stacks.in_program(frame):
            return f"{os.path.basename(frame.f_code.co_filename)}:{frame.f_lineno}"
    return "a task of a package"


def _is_past_first_run(task: Any, frames: list[FrameType]) -> bool:
    """Reports whether a task is that of a tasks.loop which has run once, or waits for its time of day."""
    frames = [frame for frame in frames if not stacks.in_asyncio_or_addon(frame)]
    if (not frames) or (frames[0].f_code.co_name != "_loop") or (not stacks.in_discord_library(frames[0])):
        return False
    loop = frames[0].f_locals.get("self")
    has_run = getattr(loop, "_current_loop", 0) or getattr(loop, "_last_iteration_failed", False)
    is_between_runs = (len(frames) == 1) and (task._fut_waiter is not None)
    return bool(has_run or is_between_runs)


def _awaits_client_or_user(frame: FrameType) -> bool:
    """Reports whether a frame waits for the gateway, for a user to finish a view, or for the clients of a server."""
    if not stacks.in_discord_library(frame):
        return frame.f_code is asyncio.base_events.Server.serve_forever.__code__
    name = frame.f_code.co_name
    awaits_view = (name == "wait") and (".ui." in stacks.module_of(frame))
    awaits_gateway = (name in _GATEWAY_WAITS) and stacks.module_of(frame).endswith(_CLIENT_MODULES)
    return awaits_view or awaits_gateway
