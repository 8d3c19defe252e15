"""Knows whether an event has begun the running code. If none has, the next process runs that code too."""

from __future__ import annotations

import contextlib
import inspect
from contextvars import Context, ContextVar
from typing import Any, Iterator

from .events import current
from .patch import around

# Is set only where the current event would give the wrong answer, so that a plain listener pays nothing for it.
_by_event: ContextVar[bool] = ContextVar("botnode_by_event")


def by_event(context: Context | None = None) -> bool:
    """Reports whether an event, finished or not, has begun the code of a context, or the running code."""
    if context is None:
        return _by_event.get(current.get() is not None)
    return context.get(_by_event, context.get(current) is not None)


@contextlib.contextmanager
def begun(*, by_event: bool) -> Iterator[None]:
    """Sets the origin of a block, and of the tasks and timers that it starts."""
    token = _by_event.set(by_event)
    try:
        yield
    finally:
        _by_event.reset(token)


@contextlib.contextmanager
def detached() -> Iterator[None]:
    """Lets a block start tasks that keep their origin, but are no part of the current event's work."""
    with begun(by_event=by_event()):
        token = current.set(None)
        try:
            yield
        finally:
            current.reset(token)


def fix(owner: Any, name: str, *, by_event: bool) -> None:
    """Gives a method, if it exists, the same origin whoever calls it."""

    def call(original: Any, /, *args: Any, **kwargs: Any) -> Any:
        with begun(by_event=by_event):
            result = original(*args, **kwargs)
        return finish(result) if inspect.iscoroutine(result) else result

    async def finish(coroutine: Any) -> Any:
        with begun(by_event=by_event):
            return await coroutine

    if hasattr(owner, name):
        around(owner, name)(call)
