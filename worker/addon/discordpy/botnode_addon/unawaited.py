"""Tells observers of the tasks, executor calls and timers that are begun on an event loop.

With that, the add-on sees work that the program begins and doesn't await: during its start, and during an event of a
backlog.

The loop is hooked only while it has an observer, so usual operation pays nothing. The hooks are attributes of the
loop's instance. That works for uvloop too, and whichever task factory the program sets.
"""

from __future__ import annotations

import asyncio
import sys
from types import FrameType
from typing import Any, Protocol

from .program import is_program
from .timers import context_after


class Observer(Protocol):
    """Its methods are called in the thread and the context of the code that begins the work."""

    def task_created(self, task: asyncio.Task[Any], caller: FrameType) -> None: ...

    def executor_called(self, future: asyncio.Future[Any]) -> None: ...

    def timer_set(self, timer: asyncio.TimerHandle, delay: float, caller: FrameType) -> None:
        """Is called only for the program's own calls of call_later. Those of libraries are mostly timeouts."""


_hooks: dict[asyncio.AbstractEventLoop, _Hooks] = {}


def observe(loop: asyncio.AbstractEventLoop, observer: Observer) -> None:
    if not hasattr(loop, "__dict__"):  # such a loop can't be hooked
        return
    if loop not in _hooks:
        _hooks[loop] = _Hooks(loop)
    _hooks[loop].observers.add(observer)


def stop_observing(loop: asyncio.AbstractEventLoop, observer: Observer) -> None:
    if hooks := _hooks.get(loop):
        hooks.observers.discard(observer)
        if not hooks.observers:
            _hooks.pop(loop).remove()


class _Hooks:
    """The hooks on one event loop."""

    _NAMES = ("create_task", "run_in_executor", "call_later")

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self.observers: set[Observer] = set()
        self._attributes = vars(loop)
        self._replaced = {name: self._attributes[name] for name in self._NAMES if name in self._attributes}
        self._originals = {name: getattr(loop, name) for name in self._NAMES}
        self._attributes.update({name: getattr(self, name) for name in self._NAMES})

    def remove(self) -> None:
        for name in self._NAMES:
            if self._attributes.get(name) != getattr(self, name):
                continue  # the program has put a hook of its own on top, which still calls this one
            del self._attributes[name]
            if name in self._replaced:
                self._attributes[name] = self._replaced[name]

    def create_task(self, *args: Any, **options: Any) -> Any:
        task = self._originals["create_task"](*args, **options)
        for observer in list(self.observers):
            observer.task_created(task, sys._getframe(1))
        return task

    def run_in_executor(self, *args: Any, **options: Any) -> Any:
        future = self._originals["run_in_executor"](*args, **options)
        for observer in list(self.observers):
            observer.executor_called(future)
        return future

    def call_later(self, delay: float, *args: Any, **options: Any) -> Any:
        caller = sys._getframe(1)
        if not is_program(caller.f_code.co_filename):
            return self._originals["call_later"](delay, *args, **options)
        options["context"] = options.get("context") or context_after(delay)
        timer = self._originals["call_later"](delay, *args, **options)
        for observer in list(self.observers):
            observer.timer_set(timer, delay, caller)
        return timer
