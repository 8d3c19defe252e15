"""Knows whether the running code was begun by an event of Discord, or by the program's own start.

That matters during a deploy. What the start has begun, such as a periodic job, the bot's next process begins too, so
this process has to pause it. What an event has begun, such as a timer that ends a poll, exists only here, and has to go
on.
"""

from __future__ import annotations

import contextlib
import inspect
from contextvars import Context, ContextVar
from typing import Any, Iterator

from .events import current
from .patch import around

# Overrides the answer of by_event. It is set only where the current event would give the wrong answer, so that a plain
# listener pays nothing for it.
_by_event: ContextVar[bool] = ContextVar("botnode_by_event")


def by_event(context: Context | None = None) -> bool:
    """Reports whether an event, finished or not, has begun the code of a context. The default is the running code."""
    if context is None:
        return _by_event.get(current.get() is not None)
    return context.get(_by_event, context.get(current) is not None)


@contextlib.contextmanager
def begun(*, by_event: bool) -> Iterator[None]:
    """Sets the answer of by_event for a block, and for the tasks and timers that the block starts."""
    token = _by_event.set(by_event)
    try:
        yield
    finally:
        _by_event.reset(token)


@contextlib.contextmanager
def detached() -> Iterator[None]:
    """Lets a block start tasks that don't keep the current event open. The answer of by_event stays the same for them.
    """
    with begun(by_event=by_event()):
        token = current.set(None)
        try:
            yield
        finally:
            current.reset(token)


def fix(owner: Any, name: str, *, by_event: bool) -> None:
    """Fixes the answer of by_event inside the method owner.name, whoever calls it. A missing method is ignored."""

    def call(original: Any, /, *args: Any, **kwargs: Any) -> Any:
        with begun(by_event=by_event):
            result = original(*args, **kwargs)
        return finish(result) if inspect.iscoroutine(result) else result

    async def finish(coroutine: Any) -> Any:
        with begun(by_event=by_event):
            return await coroutine

    if hasattr(owner, name):
        around(owner, name)(call)
