"""Tells the botnode node what it has to know about reruns.

If the process ends in the middle of an event, the node gives that event to the next process only if the owner or the
program wants that. Even then it is wrong for an event that waits for a user, who would be asked a second time. It is
also wrong for an event that has itself ended the process, such as a command to restart, which would end the next
process too.
"""

from __future__ import annotations

import asyncio
import os
import signal
import sys
from typing import Any, Awaitable

from .events import Event, current, own_event
from .patch import around, find

# What a listener calls in order to wait for a user. Each library has some of these.
_WAITS = ("Client.wait_for", "ui.View.wait", "ui.LayoutView.wait", "ui.Modal.wait")
# What shows the user something to answer, and lets the listener go on.
_MENUS = ("state.ConnectionState.store_view", "state.ConnectionState.store_modal")


def watch(package: Any) -> None:
    """Hooks the ways to wait for a user, and those to end the process without an exception."""
    for path in (*_WAITS, *_MENUS):
        if find(package, path):
            owner, _, name = path.rpartition(".")
            around(find(package, owner), name)(_wait if path in _WAITS else _show_menu)
    around(os, "_exit")(_exit)
    around(os, "kill")(_kill)
    around(os, "execv")(_exec)
    around(os, "execve")(_exec)
    # A child of fork works for no event, so its exit must not be taken for the end of one.
    os.register_at_fork(after_in_child=lambda: current.set(None))


def event_key(client: Any) -> str | None:
    """Returns the key of the current event, if there is one. A program that asks for it was written for reruns."""
    event = current.get()
    if event is None:
        return None
    # inspect.getmembers reads every attribute of the client, whatever the program was written for.
    if event.key and sys._getframe(1).f_globals.get("__name__") != "inspect":
        event.tracker.report_use_of_keys()
    return event.key


def _wait(original: Any, /, *args: Any, **kwargs: Any) -> Any:
    waiting = original(*args, **kwargs)
    event = own_event()
    return _await_user(event, waiting) if event else waiting


async def _await_user(event: Event, waiting: Awaitable[Any]) -> Any:
    event.awaited_users += 1
    event.tracker.make_final(event)
    try:
        return await waiting
    finally:
        event.awaited_users -= 1
        # A task is also cancelled when the program stops, and its listener doesn't go back to work then.
        if not isinstance(sys.exc_info()[1], (asyncio.CancelledError, GeneratorExit)):
            event.tracker.make_final(event)


def _show_menu(original: Any, /, *args: Any, **kwargs: Any) -> Any:
    if event := own_event():
        event.tracker.make_final(event)
    return original(*args, **kwargs)


def _exit(original: Any, status: int) -> None:
    if event := own_event():
        event.tracker.exit(event, SystemExit(status))
    original(status)


def _kill(original: Any, pid: int, number: int) -> None:
    event = own_event()
    if event and pid == os.getpid() and number == signal.SIGINT:
        event.awaited_users += 1  # so that the end that it has asked for doesn't count as its interruption
        event.tracker.make_final(event)
    original(pid, number)


def _exec(original: Any, path: Any, *args: Any, **kwargs: Any) -> None:
    event = own_event()
    if event and os.access(path, os.X_OK):  # otherwise the exec fails, and the process goes on
        event.tracker.quit(event)
    original(path, *args, **kwargs)
