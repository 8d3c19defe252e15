"""Judges, from where an asyncio task is suspended, whether it may still be loading the bot's data.

The botnode node sends no events until the program has loaded. A task that is querying a database is worth waiting for.
A task that serves HTTP or sleeps in an endless loop is not, since it never ends. In doubt, a task counts as loading.
"""

from __future__ import annotations

import asyncio
import enum
import math
from types import FrameType
from typing import Any, Callable, Container, NamedTuple, Sequence

from . import stacks, timers
from .source import is_in_endless_loop, place_of

# A loop that sleeps for less than this between its steps is taken to poll, or to work through a list. In seconds.
LONG_SLEEP = 0.5

# The coroutines in which a server idles: those of asyncio, uvicorn, Hypercorn and aiohttp.
_SERVING = ("serve_forever", "main_loop", "worker_serve", "_run_app")
# The coroutines with which drivers and WebSockets wait for the next message.
_RECEIVING = ("receive", "recv", "listen", "get_message", "blpop", "brpop", "ainput")
# The Discord library's coroutines that wait for the gateway, and the modules of its clients in which they count. The
# connect of a voice client doesn't count: it is work, and the node answers it while the program loads.
_GATEWAY_WAITS = ("connect", "wait_until_ready")
_CLIENT_MODULES = (".client", ".shard", ".bot")
# The library's coroutines that run a listener, or a part of a tasks.loop.
_RUNNERS = ("_run_event", "_loop", "_call_loop_function")
# The modules of Event, Lock, Queue and their kind.
_SYNCHRONIZATION = ("asyncio.locks", "asyncio.queues")


class Activity(enum.IntEnum):
    """What a task does. A task that awaits several others does the highest of their activities."""

    SETTLED = 0  # the task has finished loading, whatever it does later
    WAITING = 1  # the task does nothing until something else happens
    WORKING = 2  # the task may be loading


class Known(NamedTuple):
    """What is needed, beside a task itself, to judge that task."""

    deadline: float  # when the wait for the program ends anyway, by time.monotonic
    settled: Container[Any]  # the tasks that were found settled before
    is_passive: Callable[[Any], bool]  # reports whether a future stands for something other than work


def activity_of(task: Any, known: Known, waiters: Sequence[FrameType] = ()) -> Activity:
    """Judges a task that isn't done. waiters are the frames of the tasks that await it."""
    if task in known.settled:
        return Activity.SETTLED
    frames = stacks.frames_of(task)
    if _is_past_first_run(task, frames):
        return Activity.SETTLED
    is_runnable = (task._fut_waiter is None) or task._fut_waiter.done()
    if is_runnable or (not frames) or (frames[-1] in waiters):
        return Activity.WORKING
    own = _own_frames(frames)
    # The frames below the program's innermost one show what the program is waiting for.
    called = frames[frames.index(own[-1]) + 1:] if own else frames
    in_libraries = [frame for frame in called if not stacks.in_asyncio_or_addon(frame)]

    if any(map(_serves_or_awaits_discord, called)):
        return Activity.WAITING
    if any(frame.f_code is timers.sleep.__code__ for frame in called):
        return _sleeping(task, known, [*waiters, *frames], own, in_libraries)
    if (not own) and any(map(is_in_endless_loop, in_libraries[:1])):
        return Activity.SETTLED  # the program has started a library's service
    if any(map(_awaits_changes, in_libraries[:1])):
        return Activity.SETTLED  # WAITING isn't enough, since Motor keeps calling an executor for the stream
    if in_libraries:  # even a driver's locks and queues count as work, since they are a part of its query
        return Activity.WAITING if _receives_in_loop(own, in_libraries) else Activity.WORKING
    if any(stacks.module_of(frame) in _SYNCHRONIZATION for frame in called):
        return Activity.WAITING  # if another loading task is going to wake this one, that task counts as working
    if (not called) and place_of(own[-1]).awaits_new_future:
        return Activity.SETTLED
    futures = [future for future in stacks.futures_of(task, frames[-1]) if asyncio.isfuture(future)]
    activities = [_awaiting(future, known, [*waiters, *frames]) for future in futures if not future.done()]
    if not activities:
        return Activity.WORKING
    # The task isn't settled even if all those futures are: it may go on after a timeout, or when one of them ends.
    return max(Activity.WAITING, *activities)


def _awaiting(future: Any, known: Known, waiters: Sequence[FrameType]) -> Activity:
    """Judges a future that a task awaits, which may itself be a task."""
    if hasattr(future, "_fut_waiter"):
        return activity_of(future, known, waiters)
    return Activity.WAITING if known.is_passive(future) else Activity.WORKING


def _own_frames(frames: list[FrameType]) -> list[FrameType]:
    """Returns the frames of the program's own code.

    If there are none, the task may run a listener or a loop of a cog that was installed as a package. The frame of that
    listener or loop then counts as the program's.
    """
    own = [frame for frame in frames if stacks.in_program(frame)]
    others = [frame for frame in frames if not stacks.in_asyncio_or_addon(frame)]
    if own or (not others) or (others[0].f_code.co_name not in _RUNNERS):
        return own
    outermost = [frame for frame in others if frame.f_code.co_name not in _RUNNERS][:1]
    return [frame for frame in outermost if not stacks.in_discord_library(frame)]


def _is_past_first_run(task: Any, frames: list[FrameType]) -> bool:
    """Reports whether a task is that of a tasks.loop which has run once, or waits for its time of day."""
    frames = [frame for frame in frames if not stacks.in_asyncio_or_addon(frame)]
    if (not frames) or (frames[0].f_code.co_name != "_loop") or (not stacks.in_discord_library(frames[0])):
        return False
    loop = frames[0].f_locals.get("self")
    has_run = getattr(loop, "_current_loop", 0) or getattr(loop, "_last_iteration_failed", False)
    is_between_runs = (len(frames) == 1) and (task._fut_waiter is not None)
    return bool(has_run or is_between_runs)


def _serves_or_awaits_discord(frame: FrameType) -> bool:
    """Reports whether a frame is that of an idle server, or waits for the gateway or for a user to finish a view."""
    name = frame.f_code.co_name
    if not stacks.in_discord_library(frame):
        return (name in _SERVING) and not stacks.in_program(frame)
    awaits_view = (name == "wait") and (".ui." in stacks.module_of(frame))
    awaits_gateway = (name in _GATEWAY_WAITS) and stacks.module_of(frame).endswith(_CLIENT_MODULES)
    return awaits_view or awaits_gateway


def _awaits_changes(frame: FrameType) -> bool:
    """Reports whether a frame waits for the next item of a change stream of MongoDB."""
    if frame.f_code.co_name not in ("next", "__anext__"):
        return False
    return type(frame.f_locals.get("self")).__name__.endswith("ChangeStream")


def _receives_in_loop(own: list[FrameType], in_libraries: list[FrameType]) -> bool:
    """Reports whether the program waits, in a loop, for the next message of a subscription or a WebSocket."""
    # Only the outermost two frames count: `async for` puts __anext__ first. Further down, any query receives too.
    receives = any(frame.f_code.co_name in _RECEIVING for frame in in_libraries[:2])
    return receives and any(place_of(frame).loops for frame in own)


def _sleeping(
    task: Any, known: Known, stack: list[FrameType], own: list[FrameType], in_libraries: list[FrameType]
) -> Activity:
    """Judges a task that is in asyncio.sleep. stack has its frames, after those of the tasks that await it."""
    sleep = timers.last_sleeps.get(task)
    if sleep is None:
        return Activity.WORKING
    if sleep.ends_at > known.deadline:
        return Activity.SETTLED
    if in_libraries and (in_libraries[0].f_code.co_name != "sleep_until"):
        # A library sleeps, as for a rate limit. The loops of the program that has called it say nothing about that.
        return Activity.SETTLED if any(map(is_in_endless_loop, in_libraries)) else Activity.WORKING
    if any(place_of(frame).loops for frame in own):
        return _sleeping_in_loop(sleep, stack, own)
    if in_libraries:
        return Activity.SETTLED  # the task sleeps until a time of day
    if not own:
        return Activity.WORKING
    if _is_reminder(sleep, own[-1]) or _repeats_itself(sleep, own[-1]):
        return Activity.SETTLED
    return Activity.WORKING


def _sleeping_in_loop(sleep: timers.Sleep, stack: list[FrameType], own: list[FrameType]) -> Activity:
    """Judges a task that sleeps inside one or more loops of the program."""
    loops = [(frame, loop) for frame in reversed(own) for loop in place_of(frame).loops]
    if sleep.delay < LONG_SLEEP:
        _, innermost = loops[0]
        return Activity.SETTLED if innermost.endless else Activity.WORKING
    if any(loop.endless for _, loop in loops):
        return Activity.SETTLED
    frame, outermost = loops[-1]
    callers = stack[:stack.index(frame)]
    if outermost.over_items or outermost.leads_to_work or any(map(_goes_on_working, callers)):
        return Activity.WORKING
    return Activity.WAITING


def _goes_on_working(caller: FrameType) -> bool:
    """Reports whether a caller has more to do when the call that it waits for has returned."""
    if stacks.in_program(caller):
        return place_of(caller).work_follows
    return caller.f_code.co_name == "_call_loop_function"  # the first run of a tasks.loop follows its before_loop


def _is_reminder(sleep: timers.Sleep, frame: FrameType) -> bool:
    """Reports whether a sleep's delay was computed from a clock. A delay that a person has chosen is a round number."""
    is_round = math.isclose(sleep.delay, round(sleep.delay, 3), rel_tol=0, abs_tol=1e-9)
    may_be_jitter = bool({"random", "uniform"} & set(frame.f_code.co_names))
    return (sleep.delay >= LONG_SLEEP) and (not is_round) and (not may_be_jitter)


def _repeats_itself(sleep: timers.Sleep, frame: FrameType) -> bool:
    """Reports whether a sleep is in a loop that the source doesn't show.

    That is so if the sleep has come again, in a function that calls itself or that has no source.
    """
    code = frame.f_code
    calls_itself = code.co_name in (*code.co_names, *code.co_freevars)
    may_repeat = calls_itself or not place_of(frame).has_source
    return (sleep.delay >= LONG_SLEEP) and sleep.is_repeated and may_repeat
