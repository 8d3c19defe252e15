"""Tells the botnode node that a user is in the middle of a conversation with the bot.

A deploy then waits for a quiet moment, since a new process wouldn't know that conversation. It needn't wait for the
persistent views that the program adds at its start, since the new process has those too.
"""

from __future__ import annotations

import math
import time
from contextvars import copy_context
from typing import Any

from .events import RUN, current, own_event
from .imports import after_import
from .link import Link
from .origin import by_event
from .pace import never_idle, note_wait_for_user
from .patch import around, find

# The least time between two reports, in seconds.
REPORT_INTERVAL = 1.0


class Usage:
    """Hooks the ways in which the program begins to wait for a user, and those in which it gets the answer."""

    def __init__(self, package: Any, link: Link) -> None:
        self._link = link
        self._reported_at = -math.inf
        self._modal = find(package, "ui.Modal") or ()
        self._persistent: set[type] = set()  # the classes of the persistent views that the start has added
        _hook(package, "Client.wait_for", self._wait_for)
        _hook(package, "state.ConnectionState.store_view", self._store_view)
        _hook(package, "state.ConnectionState.store_modal", self._begin_wait)
        # A subclass has to come first, or its hook would call that of its base class.
        for view in ("ui.Modal", "ui.LayoutView", "ui.View"):
            _hook(package, view + "._dispatch_item", self._click)
            _hook(package, view + ".stop", _stop_view)
            _hook(package, view + ".wait", self._await_view)
        after_import(package.__name__ + ".ext.commands", self._hook_commands)

    def _hook_commands(self, commands: Any) -> None:
        for path in ("Bot.add_listener", "AutoShardedBot.add_listener"):
            _hook(commands, path, self._begin_wait)

    def _begin_wait(self, original: Any, /, *args: Any, **kwargs: Any) -> Any:
        self._report()
        return original(*args, **kwargs)

    def _store_view(self, original: Any, state: Any, /, view: Any, *args: Any, **kwargs: Any) -> Any:
        # A view without a timeout may be a panel that nobody is using now. It counts when it is clicked.
        if isinstance(view, self._modal):
            self._report()
        elif view.timeout is not None:
            self._open_menu(view)
        elif (not by_event()) and view.is_persistent():
            self._persistent.add(type(view))
        return original(state, view, *args, **kwargs)

    def _open_menu(self, view: Any) -> None:
        """A view such as a Stop button beside a slow answer is an open menu only if it outlasts its event."""
        event = own_event()
        if (event is None) or (event.mode != RUN):
            self._report()
            return
        context = copy_context()  # the event may finish in any context
        event.on_finish = event.on_finish or {}
        event.on_finish[view] = lambda: None if view.is_finished() else context.copy().run(self._report)

    def _click(self, original: Any, view: Any, /, *args: Any, **kwargs: Any) -> Any:
        if not ((type(view) in self._persistent) and view.is_persistent()):
            self._report()
        return original(view, *args, **kwargs)

    def _await_view(self, original: Any, /, *args: Any, **kwargs: Any) -> Any:
        note_wait_for_user()
        return self._begin_wait(original, *args, **kwargs)

    def _wait_for(self, original: Any, /, *args: Any, check: Any = None, **kwargs: Any) -> Any:
        def check_and_report(*values: Any) -> Any:
            is_answer = True if check is None else check(*values)
            if is_answer:
                self._report()
                never_idle()  # the code that has waited goes on as the work of another event, so its end isn't seen
            return is_answer

        note_wait_for_user()
        return self._begin_wait(original, *args, check=check_and_report, **kwargs)

    def _report(self) -> None:
        """Reports a use, if an event has caused the running code and no report has just been sent."""
        now = time.monotonic()
        event = current.get()
        if event and event.is_autocompletion:  # py-cord waits there for the user's next key
            return
        if by_event() and (now >= self._reported_at + REPORT_INTERVAL):
            self._reported_at = now
            self._link.send("used")


def _stop_view(original: Any, /, *args: Any, **kwargs: Any) -> Any:
    never_idle()  # the code that awaits the view goes on as the work of another event, so its end isn't seen
    return original(*args, **kwargs)


def _hook(module: Any, path: str, wrapper: Any) -> None:
    """Puts a wrapper around the method at a dotted path, if the library has that method."""
    if find(module, path):
        owner, _, name = path.rpartition(".")
        around(find(module, owner), name)(wrapper)
