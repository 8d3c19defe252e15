"""Reads from a function's source which loops enclose the line at which it waits, and what comes after them.

With that, the add-on tells a program that is still loading its data from one that has gone on to an endless loop. It
reads the source and not the bytecode, since the bytecode of a loop differs between versions of Python.
"""

from __future__ import annotations

import ast
import functools
import linecache
import warnings
from types import FrameType
from typing import Iterable, Iterator, NamedTuple

# The calls that only write to the log.
_LOGGING = frozenset(("print", "print_exc", "log", "debug", "info", "warn", "warning", "error", "exception"))
# The calls that take an item out of a collection.
_TAKING = frozenset(("pop", "popleft", "popitem", "heappop", "get_nowait"))

_FUNCTIONS = (ast.FunctionDef, ast.AsyncFunctionDef)
_LOOPS = (ast.While, ast.For, ast.AsyncFor)


class Loop(NamedTuple):
    """A loop that encloses a line."""

    over_items: bool  # the loop works through items or counts, and so ends by itself
    endless: bool  # only an exception or the client's end leaves the loop
    leads_to_work: bool  # the function does something more when it leaves the loop, or the loop retries something


class Place(NamedTuple):
    """What the source says about one line of a function."""

    has_source: bool
    loops: tuple[Loop, ...]  # the innermost first
    work_follows: bool  # the same function does something after this line
    awaits_new_future: bool  # the line awaits a future that nothing can complete, as a way to wait for ever


def place_of(frame: FrameType) -> Place:
    return _place(frame.f_code.co_filename, frame.f_lineno or 0)


def is_in_endless_loop(frame: FrameType) -> bool:
    return any(loop.endless for loop in place_of(frame).loops)


def forget() -> None:
    """Frees the files that were parsed."""
    _parse.cache_clear()
    _place.cache_clear()


@functools.lru_cache(maxsize=None)
def _parse(file: str) -> ast.AST:
    try:
        with warnings.catch_warnings():
            warnings.simplefilter("ignore")  # the import of the file has shown them already
            return ast.parse("".join(linecache.getlines(file)))
    except (SyntaxError, ValueError, RecursionError):
        return ast.parse("")


@functools.lru_cache(maxsize=None)
def _place(file: str, line: int) -> Place:
    # path is the list of syntax nodes that contain the line, the outermost first.
    path = list(_enclosing(_parse(file), line))
    functions = [index for index, node in enumerate(path) if isinstance(node, _FUNCTIONS)]
    if not functions:
        return Place(has_source=False, loops=(), work_follows=True, awaits_new_future=False)
    path = path[functions[-1]:]
    loops = [_loop(path, index) for index, node in enumerate(path) if isinstance(node, _LOOPS)]
    awaited = [_called_name(node.value) for node in path if isinstance(node, ast.Await)]
    return Place(
        has_source=True,
        loops=tuple(reversed(loops)),
        work_follows=_work_follows(path),
        awaits_new_future=awaited in (["Future"], ["create_future"]),
    )


def _enclosing(node: ast.AST, line: int) -> Iterator[ast.AST]:
    """Yields the nodes that contain a line, the outermost first."""
    for child in ast.iter_child_nodes(node):
        # A node without lines, such as a case of match, may have children with lines.
        if getattr(child, "lineno", line) <= line <= getattr(child, "end_lineno", line):
            inner = list(_enclosing(child, line))
            if inner or hasattr(child, "lineno"):
                yield child
                yield from inner
                return


def _loop(path: list[ast.AST], index: int) -> Loop:
    """Describes the loop at path[index]."""
    node = path[index]
    exits = list(_exits(node, breaks=True))
    if isinstance(node, ast.While):
        has_end = not _is_always_true(node.test)
        over_items = has_end and _counts_or_takes_items(node)
    else:
        over_items = _called_name(getattr(node, "iter")) != "cycle"
        has_end = over_items
    is_retry = any(isinstance(inner, ast.ExceptHandler) for inner in path[index:])
    exits_after_work = any(map(_has_work, exits))
    return Loop(
        over_items=over_items,
        endless=(not has_end) and (not exits),
        leads_to_work=is_retry or exits_after_work or _work_follows(path[:index + 1]),
    )


def _is_always_true(test: ast.AST) -> bool:
    """Reports whether a while loop's condition is a constant, or `not client.is_closed()`."""
    if isinstance(test, ast.UnaryOp) and isinstance(test.op, ast.Not):
        return _called_name(test.operand) == "is_closed"
    return isinstance(test, ast.Constant)


def _counts_or_takes_items(loop: ast.While) -> bool:
    compares_sizes = any(isinstance(node, (ast.Lt, ast.LtE, ast.Gt, ast.GtE)) for node in ast.walk(loop.test))
    takes_items = any(_called_name(node) in _TAKING for node in ast.walk(loop))
    return compares_sizes or takes_items


def _exits(node: ast.AST, breaks: bool) -> Iterator[list[ast.AST]]:
    """Yields the blocks in a loop that end by leaving that loop.

    breaks says whether a break in this node leaves it, which is untrue inside an inner loop.
    """
    for block in _blocks(node):
        breaks_out = breaks and isinstance(block[-1], ast.Break)
        if breaks_out or isinstance(block[-1], ast.Return):
            # For the else of a try, the whole try statement counts as the block.
            is_after_try = isinstance(node, ast.Try) and (block is node.orelse)
            yield [node] if is_after_try else block
        for child in block:
            if not isinstance(child, _FUNCTIONS):
                yield from _exits(child, breaks and not isinstance(child, _LOOPS))


def _work_follows(path: list[ast.AST]) -> bool:
    """Reports whether a function does something after the last node of a path, unless that raises an exception."""
    for parent, child in zip(path, path[1:]):
        for block in _blocks(parent):
            is_alternative = isinstance(child, ast.ExceptHandler)
            if (child in block) and (not is_alternative) and _has_work(block[block.index(child) + 1:]):
                return True
    return False


def _blocks(node: ast.AST) -> Iterator[list[ast.AST]]:
    """Yields the lists of statements that a node has."""
    for field in ("body", "handlers", "orelse", "finalbody", "cases"):
        block = getattr(node, field, None)
        if block and isinstance(block, list):
            yield block


def _has_work(statements: Iterable[ast.AST]) -> bool:
    """Reports whether some statements call, await or assign anything, other than to write to the log."""
    for statement in statements:
        if isinstance(statement, ast.Expr) and (_called_name(statement.value) in _LOGGING):
            continue
        if any(isinstance(node, (ast.Call, ast.Await, ast.Assign)) for node in ast.walk(statement)):
            return True
    return False


def _called_name(node: ast.AST) -> str:
    """Returns the last name of the function that an expression calls, such as "pop" for a.b.pop(), or ""."""
    if not isinstance(node, ast.Call):
        return ""
    return str(getattr(node.func, "attr", None) or getattr(node.func, "id", ""))
