"""Replaces functions of other modules."""

from __future__ import annotations

import functools
import inspect
from typing import Any, Callable


def around(owner: Any, name: str) -> Callable[[Callable[..., Any]], None]:
    """Is a decorator that puts a function in the place of owner.name. It gets the original as its first argument.

    If the original is a coroutine function then so is its replacement, which awaits what the function returns.
    """
    original = getattr(owner, name)

    def replace(wrapper: Callable[..., Any]) -> None:
        def call(*args: Any, **kwargs: Any) -> Any:
            return wrapper(original, *args, **kwargs)

        async def call_and_await(*args: Any, **kwargs: Any) -> Any:
            return await wrapper(original, *args, **kwargs)

        replacement = call_and_await if inspect.iscoroutinefunction(original) else call
        setattr(owner, name, functools.wraps(original)(replacement))

    return replace


def find(root: Any, path: str) -> Any:
    """Returns the attribute with a dotted path, or None."""
    for name in path.split("."):
        root = getattr(root, name, None)
        if root is None:
            break
    return root
