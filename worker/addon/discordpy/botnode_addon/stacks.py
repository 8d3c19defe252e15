"""Looks into a suspended asyncio task: where its coroutines wait, for which futures, and whose code they are.

The add-on uses this to judge whether the program is still loading its data.
"""

from __future__ import annotations

import gc
from types import FrameType
from typing import Any

from .patch import find
from .program import LIBRARIES, is_program

# For a coroutine, a generator and an asynchronous generator: the attributes with its frame, and with what it awaits.
_ATTRIBUTES = (("cr_frame", "cr_await"), ("gi_frame", "gi_yieldfrom"), ("ag_frame", "ag_await"))
# The types that show what they wrap only to the garbage collector.
_WRAPPERS = ("coroutine_wrapper", "async_generator_asend")


def frames_of(task: Any) -> list[FrameType]:
    """Returns the frames of a task's coroutine and of those that it awaits, the outermost first."""
    frames = []
    awaited = task.get_coro()
    while awaited is not None:
        if type(awaited).__name__ in _WRAPPERS:
            awaited = gc.get_referents(awaited)[0]
        names = next((names for names in _ATTRIBUTES if hasattr(awaited, names[0])), None)
        if names is None:
            break
        if frame := getattr(awaited, names[0]):
            frames.append(frame)
        awaited = getattr(awaited, names[1], None)
    return frames


def futures_of(task: Any, innermost: FrameType) -> list[Any]:
    """Returns the futures that a task awaits, also through gather, wait, wait_for and a TaskGroup."""
    futures = None
    if package_of(innermost) == "asyncio":
        variables = innermost.f_locals
        if innermost.f_code.co_name == "wait_for":
            futures = [variables.get("fut")]
        else:
            futures = variables.get("fs") or find(variables.get("self"), "_tasks")
    return [part for future in futures or [task._fut_waiter] for part in _parts(future)]


def _parts(future: Any) -> list[Any]:
    """Returns the futures that a gather has combined, or else the future itself."""
    children = getattr(future, "_children", None)
    return [part for child in children for part in _parts(child)] if children else [future]


def module_of(frame: FrameType) -> str:
    return str(frame.f_globals.get("__name__"))


def package_of(frame: FrameType) -> str:
    return module_of(frame).partition(".")[0]


def in_program(frame: FrameType) -> bool:
    """Reports whether a frame runs the bot's own code."""
    # A frame of Cython, in which aiohttp, asyncpg and uvloop are written, has a file name without a folder, which would
    # look like the program's. Such a frame is known by having no globals.
    return bool(frame.f_globals) and is_program(frame.f_code.co_filename)


def in_discord_library(frame: FrameType) -> bool:
    return package_of(frame) in LIBRARIES


def in_asyncio_or_addon(frame: FrameType) -> bool:
    return package_of(frame) in ("asyncio", __package__)
