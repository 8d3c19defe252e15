"""Tells the botnode node when a client has logged in, and when its program has loaded and can take events.

The program has loaded when it has finished the work that it begins at its start. A standby, which is a spare process
that waits to take over, reports its login at once, and its loading only when it has become active.
"""

from __future__ import annotations

import asyncio
import time
import traceback
import weakref
from asyncio.tasks import sleep  # the original, and not the replacement in timers.py
from typing import Any

from . import databases, jobs
from .events import Tracker
from .link import Link, warn
from .loading import Loading
from .patch import find

# How long the program may take to load if the node names no time, in seconds.
DEFAULT_LOAD_TIMEOUT = 10.0
# The least time between two checks of a program that is loading, in seconds.
LOAD_POLL = 0.02
# With many tasks, a check takes long. The wait after it is then this many times as long, to leave the program time.
PROGRAM_SHARE = 4
# For how many turns of the event loop a program has to be without work. A callback needs one turn to wake a task.
QUIET_TURNS = 3
# A shorter wait for the program to load isn't logged, nor is a reason that has lasted for less than a tenth of it. In
# seconds.
LOGGED_WAIT = 1.0

# How long the report waits for a client that has no listener for events, and how often that is checked, in seconds.
# Without this wait, a script that only logs in and out would use up the events that are meant for the bot.
LISTENER_TIMEOUT = 10.0
LISTENER_POLL = 0.05

# What the log says of each way in which the wait can end before the program has loaded.
_BY_TIMEOUT = "it hasn't finished, and the setting worker_load_timeout has ended the wait"
_BY_PATIENCE = "it hasn't finished, and the limit of 5 s for work that no ready listener awaits has ended the wait"
# Work that keeps sleeping may be a periodic job.
_BY_SLEEPS = "it may not have finished, since the limit of 2 s for all its sleeps together has ended the wait"

_starts: weakref.WeakKeyDictionary[Any, Loading] = weakref.WeakKeyDictionary()  # by client, until it has loaded


def watch_start(client: Any) -> Loading:
    """Watches a client's start from now on, unless that is done already."""
    if client not in _starts:
        _starts[client] = Loading()
    return _starts[client]


def end_start(client: Any) -> None:
    if loading := _starts.pop(client, None):
        loading.close()


class Ready:
    """Sends the ready messages of one client."""

    def __init__(self, client: Any, link: Link, tracker: Tracker) -> None:
        self.shards: set[int] = set()
        self._client = weakref.ref(client)
        self._link = link
        self._tracker = tracker
        self._reporting: asyncio.Task[None] | None = None  # kept here, since the event loop holds a task only weakly
        self._is_standing_by = False  # the last message has said that this is a standby

    def report(self) -> None:
        """Is called when the library is ready, and again when a standby has made the calls that it had put off."""
        self.cancel()
        self._reporting = asyncio.create_task(self._report(self._client()))

    def cancel(self) -> None:
        if self._reporting:
            self._reporting.cancel()
            self._reporting = None

    async def _report(self, client: Any) -> None:
        loading = watch_start(client)
        if not self._is_standing_by:
            await _wait_for_listeners(client)
        self._is_standing_by = self._link.standby
        if self._is_standing_by:
            _report_findings(loading)
            self._send(standby=True)
            return
        try:
            await self._wait_until_loaded(client, loading)
            _report_findings(loading)
        except Exception:
            warn(f"can't tell whether the program has loaded:\n{traceback.format_exc().rstrip()}")
        end_start(client)
        self._send()

    async def _wait_until_loaded(self, client: Any, loading: Loading) -> None:
        """Waits until the program has no work left, or its time is up. If it has work, the node is told that once."""
        deadline = time.monotonic() + (self._link.load_timeout or DEFAULT_LOAD_TIMEOUT)
        reasons: dict[str, float] = {}  # how long the wait has lasted for each
        quiet_turns = 0
        await sleep(0)  # most listeners end in their first step
        while (quiet_turns < QUIET_TURNS) and (time.monotonic() < deadline):
            began = time.monotonic()
            cpu_before = time.thread_time()
            reason = loading.waits_for(client)
            if reason is None:
                quiet_turns += 1
                await sleep(0)
                continue
            quiet_turns = 0
            if not reasons:
                self._send(busy=True)
            cpu_used = time.thread_time() - cpu_before
            await sleep(max(LOAD_POLL, cpu_used * PROGRAM_SHARE))
            reasons[reason] = reasons.get(reason, 0) + time.monotonic() - began
        early_end = ""
        if quiet_turns < QUIET_TURNS:
            early_end = _BY_TIMEOUT
        elif loading.has_lost_patience:
            early_end = _BY_PATIENCE
        elif loading.sleeps_too_long():
            early_end = _BY_SLEEPS
        if self._link.load_timeout:
            _log_wait(reasons, early_end)

    def _send(self, **state: bool) -> None:
        if not self._tracker.stopped:
            self._link.send("ready", shards=sorted(self.shards), **state)


def _log_wait(reasons: dict[str, float], early_end: str) -> None:
    """Tells the bot's owner what events have waited for, who would otherwise see a silence without a cause."""
    total = sum(reasons.values())
    if total < LOGGED_WAIT:
        return
    longest = max(reasons.values())
    main = [f"{what} ({took:.1f} s)" for what, took in reasons.items() if took >= min(total / 10, longest)]
    end = f"; {early_end}" if early_end else ""
    warn(f"events waited {total:.1f} s for the program to load: {', '.join(main)}{end}")


def _report_findings(loading: Loading) -> None:
    """Reports the jobs, databases and caches that the program has by now."""
    jobs.check(loading.tasks())
    databases.check_packages()


async def _wait_for_listeners(client: Any) -> None:
    deadline = time.monotonic() + LISTENER_TIMEOUT
    while (not _listens(client)) and (time.monotonic() < deadline):
        await sleep(LISTENER_POLL)


def _listens(client: Any) -> bool:
    """Reports whether a client may handle events. It is false only if it is known to have no listener, command or view.
    """
    tree = "_connection._command_tree."
    stores = ("extra_events", "cogs", "persistent_views", "_listeners", tree + "_global_commands",
              tree + "_guild_commands", tree + "_context_menus")
    if find(client, "voice_clients"):  # a radio may have no listener, but awaits Discord's answers to its join
        return True
    if not hasattr(client._connection, "_command_tree"):  # a fork, which keeps its commands elsewhere
        return True
    if any(find(client, path) for path in stores):
        return True
    if set(getattr(client, "all_commands", ())) - {"help"}:  # every Bot has the command help
        return True
    # What is left are methods such as on_message, unless they are the library's own.
    names = {name for name in dir(client) if name.startswith("on_")} - {"on_ready", "on_connect", "on_error"}
    return any(not str(find(client, name + ".__module__")).startswith("discord.") for name in names)
