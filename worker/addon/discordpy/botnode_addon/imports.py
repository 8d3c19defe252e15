"""Calls a function when the program has imported a module, so that the add-on can hook that module."""

from __future__ import annotations

import sys

TYPE_CHECKING = False  # importing typing would slow the start of every Python process
if TYPE_CHECKING:
    from typing import Any, Callable


def after_import(name: str, then: Callable[[Any], None]) -> None:
    """Calls then with the module, at once if it is imported already."""
    if name in sys.modules:
        then(sys.modules[name])
    else:
        sys.meta_path.insert(0, _Finder(name, then))


class _Finder:
    """Finds one module through the other finders, and wraps its loader."""

    def __init__(self, name: str, then: Callable[[Any], None]) -> None:
        self._name = name
        self._then = then
        self._searching = False  # keeps this finder from recursing, if another one asks all finders in turn

    def find_spec(self, name: str, path: Any = None, target: Any = None) -> Any:
        if name != self._name or self._searching:
            return None
        self._searching = True
        try:
            specs = (f.find_spec(name, path, target) for f in sys.meta_path if hasattr(f, "find_spec"))
            spec: Any = next(filter(None, specs), None)
        finally:
            self._searching = False
        if spec is not None and hasattr(spec.loader, "exec_module"):
            spec.loader = _Loader(spec.loader, self._then)
        return spec


class _Loader:
    """Runs a module with its real loader, and then calls a function with the module."""

    def __init__(self, loader: Any, then: Callable[[Any], None]) -> None:
        self._loader = loader
        self._then = then

    def __getattr__(self, name: str) -> Any:
        return getattr(self._loader, name)

    def exec_module(self, module: Any) -> None:
        module.__spec__.loader = self._loader
        module.__loader__ = self._loader
        self._loader.exec_module(module)
        self._then(module)
