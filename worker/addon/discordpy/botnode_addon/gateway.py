"""Stands between a client's gateway connections and its parsers, and runs, holds, mutes or feeds each event."""

from __future__ import annotations

import sys
import traceback
import weakref
from functools import partial
from typing import Any, Callable

from . import waits
from .events import DONE, FEED, HOLD, MUTE, RUN, Event, Tracker, current
from .follow import count_failure, follow_tasks
from .guilds import FirstGuilds
from .joins import Joins
from .link import Link, warn
from .pace import Pace
from .ready import Ready, watch_start
from .snapshot import Snapshot
from .standby import Standby

ORDER = "BOTNODE"
INTERACTION = "INTERACTION_CREATE"

# The library's events that belong to a program's start. "connect" doesn't: py-cord registers its commands there.
START = frozenset(("ready", "shard_ready", "guild_available", "guild_join"))


class Gateway:
    """The events of one client, from all its shards."""

    def __init__(self, client: Any, link: Link, standby: Standby) -> None:
        self.tracker = Tracker(link)
        self._client = weakref.ref(client)
        self._confirm: set[int] = set()  # the events whose beginning the node wants to know
        self._link = link
        self._standby = standby
        self._state = state = client._connection
        self._guilds = FirstGuilds(state)
        self._joins = Joins(state, Event(self.tracker, {"mode": MUTE}))
        self._ready = Ready(client, link, self.tracker)
        self._pace = Pace(self.tracker, link)
        self._held: dict[int, Event] = {}
        self._call_listeners = state.dispatch
        state.dispatch = self.dispatch
        if hasattr(state, "_get_voice_client"):
            state._get_voice_client = partial(_voice_client, state._get_voice_client)
        state.handlers["ready"] = partial(standby.when_active, state.handlers["ready"])  # ends wait_until_ready

    def receive(self, name: str, data: Any, parse: Callable[[], None]) -> None:
        """Takes a dispatch of the gateway. parse hands it to the library."""
        mark = data.pop("botnode", None) if isinstance(data, dict) else None
        if name == "READY":
            self.tracker.stopped = self._link.stopping = False
            watch_start(self._client())
        if self.tracker.stopped:
            return  # the event is left to the next client
        follow_tasks(self.tracker.loop)
        if name == "GUILD_DELETE" and not data.get("unavailable"):
            self._joins.leave(int(data["id"]))
        if name == ORDER:
            self._obey(data)
        elif mark is None:
            parse()
            self._follow_start(name, data)
        elif mark["mode"] == RUN:
            self._run(Event(self.tracker, mark), [parse])
        else:
            self._follow(Event(self.tracker, mark), name, parse)

    def stop(self) -> None:
        """Is called when the client closes."""
        self.tracker.stop()
        self._ready.cancel()  # it would judge the next login by the tasks of this one

    def dispatch(self, name: str, /, *args: Any, **kwargs: Any) -> None:
        """Is what the library's parsers call in order to have listeners called."""
        event = current.get()
        if event is None:
            self._dispatch_unmarked(name, partial(self._call_listeners, name, *args, **kwargs))
        elif event.mode in (RUN, DONE):
            self._call_listeners(name, *args, **kwargs)
        elif event.mode == HOLD:
            event.calls.append(_Call(partial(self._call_listeners, name, **kwargs), args))
        elif event.mode == FEED:
            waits.feed(self._client(), name, *args, **kwargs)

    def _dispatch_unmarked(self, name: str, call: Callable[[], None]) -> None:
        if name in START:
            self._standby.when_active(call)
        else:
            call()
        if name == "ready":
            self._ready.report()
            if self._link.standby:
                self._standby.when_active(self._ready.report)

    def _follow_start(self, name: str, data: Any) -> None:
        if name == "READY":
            shard = (data.get("shard") or [0])[0]
            self._ready.shards.add(shard)
            self._guilds.announced(shard, data)
        elif name in ("GUILD_CREATE", "GUILD_DELETE"):
            self._guilds.arrived(data["id"])

    def _follow(self, event: Event, name: str, parse: Callable[[], None]) -> None:
        """Updates the cache by an event that doesn't run here, or not yet."""
        if name == INTERACTION:  # its parser starts commands and views without dispatch
            event.calls.append(parse)
        else:
            _within(event, [parse])
        if event.mode == HOLD:
            self._held[event.pos] = event
            for call in event.calls:
                if isinstance(call, _Call):
                    call.keep_arguments()

    def _run(self, event: Event, calls: list[Callable[[], None]]) -> None:
        if event.pos in self._confirm:
            self._confirm.remove(event.pos)
            self._link.send("began", event=event.pos)
        self.tracker.start(event)
        self._pace.begin(event)
        event.enter()
        _within(event, calls)
        event.exit()

    def _obey(self, order: dict[str, Any]) -> None:
        self._confirm.update(order.get("confirm") or ())
        self._pace.ask(order.get("pace") or ())
        if order.get("active"):
            self._standby.promote()
        for pos in order.get("drop") or ():
            self._pace.drop(pos)
            if event := self._held.pop(pos, None):
                event.mode = MUTE
                event.calls = []
        for pos in order.get("run") or ():
            if event := self._held.pop(pos, None):
                calls, event.calls = event.calls, []
                self._run(event, calls)


class _Call:
    """A call of listeners that a held event has kept."""

    def __init__(self, call: Callable[..., None], args: tuple[Any, ...]) -> None:
        self._call = call
        self._args = args

    def keep_arguments(self) -> None:
        """Is called when the parser has returned, which is when listeners would first see their arguments."""
        self._args = tuple(Snapshot(arg) for arg in self._args)

    def __call__(self) -> None:
        self._call(*(arg.restore() if isinstance(arg, Snapshot) else arg for arg in self._args))


def _voice_client(get: Callable[[Any], Any], guild_id: Any) -> Any:
    """Hides a voice client from the parser of an event that doesn't run here, which calls it without dispatch."""
    event = current.get()
    if event is not None and event.mode != RUN and sys._getframe(1).f_code.co_name.startswith("parse_voice"):
        return None
    return get(guild_id)


def _within(event: Event, calls: list[Callable[[], None]]) -> None:
    token = current.set(event)
    try:
        for call in calls:
            call()
    except Exception as error:
        # Raised, it would end this copy, and then every copy that catches up.
        warn(f"the Discord library failed to process an event:\n{traceback.format_exc().rstrip()}")
        count_failure(error)
    finally:
        current.reset(token)
