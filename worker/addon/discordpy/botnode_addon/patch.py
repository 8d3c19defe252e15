"""Helps the add-on to replace functions of other modules."""

from __future__ import annotations

import functools
from typing import Any, Callable


def around(owner: Any, name: str) -> Callable[[Callable[..., Any]], None]:
    """Returns a decorator that puts a wrapper in the place of owner.name.

    The wrapper gets the original function as its first argument, followed by the arguments of the call.
    """
    original = getattr(owner, name)

    def replace(wrapper: Callable[..., Any]) -> None:
        @functools.wraps(original)
        def replacement(*args: Any, **kwargs: Any) -> Any:
            return wrapper(original, *args, **kwargs)

        setattr(owner, name, replacement)

    return replace


def find(root: Any, path: str) -> Any:
    """Returns the attribute of root that a dotted path names, or None if any part is missing."""
    for name in path.split("."):
        root = getattr(root, name, None)
        if root is None:
            break
    return root
