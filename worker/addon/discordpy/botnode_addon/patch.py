"""Replaces functions of other modules."""

from __future__ import annotations

import functools
from typing import Any, Callable


def around(owner: Any, name: str) -> Callable[[Callable[..., Any]], None]:
    """Is a decorator that puts a function in the place of owner.name. It gets the original as its first argument."""
    original = getattr(owner, name)

    def replace(wrapper: Callable[..., Any]) -> None:
        @functools.wraps(original)
        def replacement(*args: Any, **kwargs: Any) -> Any:
            return wrapper(original, *args, **kwargs)

        setattr(owner, name, replacement)

    return replace


def find(root: Any, path: str) -> Any:
    """Returns the attribute with a dotted path, or None."""
    for name in path.split("."):
        root = getattr(root, name, None)
        if root is None:
            break
    return root
