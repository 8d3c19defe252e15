"""Counts what waits for a user in this process: calls of wait_for, listeners that events have added, and timed views.

After a deploy, the old process stays for as long as it has such waits, since the new process doesn't have them. The
botnode node then "feeds" it the events that the new process runs, and this module passes those on to the waits alone.
"""

from __future__ import annotations

import asyncio
import weakref
from typing import Any

from . import origin
from .follow import VIEW_TIMEOUTS
from .imports import after_import
from .patch import around, find

# The futures of the calls of wait_for that events have made.
_futures: weakref.WeakSet[Any] = weakref.WeakSet()
# The listeners that events have added, and the standing ones, which the program's start has added. Each is known by its
# module and its name, which stay the same when the module is reloaded.
_added: set[tuple[str, str]] = set()
_standing: set[tuple[str, str]] = set()


def watch(package: Any) -> None:
    around(package.Client, "wait_for")(_wait_for)
    # The player's thread starts the next song, which belongs to the event that has started the music.
    origin.fix(find(package, "player.AudioPlayer"), "run", by_event=True)
    after_import(package.__name__ + ".ext.commands", _watch_commands)


def count(clients: list[Any]) -> int:
    """Returns the number of waits, which is about one for each open conversation."""
    names = (getattr(task.get_coro(), "__qualname__", "") for task in asyncio.all_tasks())
    views: int = sum(name.endswith(VIEW_TIMEOUTS) for name in names)
    listeners = sum(len(_added_to(client, name)) for client in clients for name in _listeners(client))
    return views + listeners + sum(not future.done() for future in _futures)


def feed(client: Any, name: str, /, *args: Any, **kwargs: Any) -> None:
    """Does what Client.dispatch does, but only for the waits. It is for an event that runs in another process."""
    with origin.detached():
        waiting = client._listeners.get(name, [])
        for future, check in list(waiting):
            if future in _futures and not future.done():
                _offer(future, check, args)
        waiting[:] = [entry for entry in waiting if not entry[0].done()]
        for listener in _added_to(client, "on_" + name):
            client._schedule_event(listener, "on_" + name, *args, **kwargs)


def _offer(future: Any, check: Any, args: tuple[Any, ...]) -> None:
    """Ends a call of wait_for with an event's arguments, if they pass its check."""
    try:
        if check(*args):
            future.set_result(args[0] if len(args) == 1 else (args or None))
    except Exception as error:
        future.set_exception(error)


def _wait_for(original: Any, client: Any, /, event: Any, *args: Any, **kwargs: Any) -> Any:
    result = original(client, event, *args, **kwargs)
    if origin.by_event():
        name = getattr(event, "value", event).lower()  # in disnake, the event may be an enum
        _futures.update(entry[0] for entry in client._listeners.get(name, [])[-1:])
    return result


def _watch_commands(commands: Any) -> None:
    for bot in (commands.Bot, commands.AutoShardedBot):
        around(bot, "add_listener")(_add_listener)
        # What a command such as !reload sets up is no wait, since the next process has it too.
        for name in ("add_cog", "load_extension", "reload_extension"):
            origin.fix(bot, name, by_event=False)


def _add_listener(original: Any, bot: Any, /, func: Any, *args: Any, **kwargs: Any) -> Any:
    (_added if origin.by_event() else _standing).add(_name(func))
    return original(bot, func, *args, **kwargs)


def _name(listener: Any) -> tuple[str, str]:
    function = getattr(listener, "func", listener)
    return find(function, "__module__"), find(function, "__qualname__")


def _listeners(client: Any) -> Any:
    """Returns a bot's added listeners, by the name of their event."""
    return find(client, "extra_events") or find(client, "_event_handlers") or {}


def _added_to(client: Any, name: str) -> list[Any]:
    """Returns those of a bot's listeners for one event that are waits."""
    temporary = _added - _standing
    return [listener for listener in _listeners(client).get(name, ()) if _name(listener) in temporary]
