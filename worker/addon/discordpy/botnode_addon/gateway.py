"""Stands between a client's gateway connections and the library's parsers.

The gateway is the botnode node, which adds a mark to each event that says what this process is to do with it: run it,
hold it, mute it or feed it. events.py explains those modes. In every mode the library updates its cache, and the modes
differ in which listeners are called, and when. The node's orders come in the same stream as the events.
"""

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
from .members import MemberLists, drop_what_is_gone, is_sent_again, update_users
from .pace import Pace
from .ready import Ready, watch_start
from .replay import replay
from .snapshot import Snapshot
from .standby import Standby

# The type of the pseudo-event that carries an order of the node.
ORDER = "BOTNODE"
INTERACTION = "INTERACTION_CREATE"
AUTOCOMPLETION = 4  # a type of interaction

# The library's events at which a program starts its own work. A standby, which is a spare process that waits to take
# over, puts them off. "connect" isn't among them, since py-cord registers its commands there.
START = frozenset(("ready", "shard_ready", "guild_available", "guild_join"))


class Gateway:
    """Receives the events of one client, from all its shards."""

    def __init__(self, client: Any, link: Link, standby: Standby) -> None:
        self.tracker = Tracker(link)
        self._client = weakref.ref(client)
        self._confirm: set[int] = set()  # the positions of the events whose beginning is to be reported
        self._link = link
        self._standby = standby
        state = client._connection
        self._state = state
        self._guilds = FirstGuilds(state)
        self._joins = Joins(state, Event(self.tracker, {"mode": MUTE}))
        self._member_lists = MemberLists(state)
        self._ready = Ready(client, link, self.tracker)
        self._pace = Pace(self.tracker, link)
        self._held: dict[int, Event] = {}  # by position
        self._call_listeners = state.dispatch
        state.dispatch = self.dispatch
        if hasattr(state, "_get_voice_client"):
            state._get_voice_client = partial(_voice_client, state._get_voice_client)
        # This handler ends the program's wait_until_ready, which in a standby has to go on.
        state.handlers["ready"] = partial(standby.when_active, state.handlers["ready"])

    def receive(self, name: str, data: Any, parse: Callable[[], None]) -> None:
        """Handles an event from the gateway. parse hands the event to the library."""
        mark = data.pop("botnode", None) if isinstance(data, dict) else None
        if name == "READY":
            self.tracker.stopped = False
            self._link.stopping = False
            watch_start(self._client())
        if self.tracker.stopped:
            return  # the client has closed, so the event is left to the next login
        follow_tasks(self.tracker.loop)
        if name == "GUILD_DELETE" and not data.get("unavailable"):
            self._joins.leave(int(data["id"]))
        if name == "GUILD_CREATE" and is_sent_again(self._state, data):
            drop_what_is_gone(self._state, data)
            update_users(self._state, data)
        if name == "GUILD_MEMBERS_CHUNK" and self._member_lists.is_checking(int(data["guild_id"])):
            update_users(self._state, data)
        if name == ORDER:
            self._obey(data)
        elif mark is None:
            parse()
            self._follow_start(name, data)
        elif mark["mode"] == RUN:
            self._run(self._new_event(name, data, mark), [parse])
        elif mark.get("replay"):
            _within(Event(self.tracker, mark), [partial(replay, self._state, data, parse)])
        else:
            self._update_cache(self._new_event(name, data, mark), name, parse)

    def _new_event(self, name: str, data: Any, mark: dict[str, Any]) -> Event:
        event = Event(self.tracker, mark)
        event.is_autocompletion = (name == INTERACTION) and (data.get("type") == AUTOCOMPLETION)
        return event

    def stop(self) -> None:
        """Is called when the client closes."""
        self.tracker.stop()
        self._ready.cancel()  # or it would judge the next login by the tasks of this one

    def dispatch(self, name: str, /, *args: Any, **kwargs: Any) -> None:
        """Replaces the function that the library's parsers call in order to have listeners called."""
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
        """Calls the listeners of an event without a mark, such as those that follow a login."""
        if name in START:
            self._standby.when_active(call)
        else:
            call()
        if name == "ready":
            self._ready.report()
            if self._link.standby:
                self._standby.when_active(self._ready.report)

    def _follow_start(self, name: str, data: Any) -> None:
        """Notes the shards and the first guilds that arrive after a login."""
        if name == "READY":
            shard = (data.get("shard") or [0])[0]
            self._ready.shards.add(shard)
            self._guilds.announced(shard, data)
        elif name in ("GUILD_CREATE", "GUILD_DELETE"):
            self._guilds.arrived(data["id"])

    def _update_cache(self, event: Event, name: str, parse: Callable[[], None]) -> None:
        """Lets the library parse an event that doesn't run here, or not yet."""
        # An interaction isn't parsed until it runs, since its parser starts commands and views without dispatch.
        if name == INTERACTION:
            event.calls.append(parse)
        else:
            _within(event, [parse])
        if event.mode == HOLD:
            self._held[event.pos] = event
            for call in event.calls:
                if isinstance(call, _Call):
                    call.keep_arguments()

    def _run(self, event: Event, calls: list[Callable[[], None]]) -> None:
        """Runs an event by making the calls, and keeps it open at least until they have returned."""
        if event.pos in self._confirm:
            self._confirm.remove(event.pos)
            self._link.send("began", event=event.pos)
        self.tracker.start(event)
        self._pace.begin(event)
        event.enter()
        _within(event, calls)
        event.exit()
        self.tracker.report_if_running(event)

    def _obey(self, order: dict[str, Any]) -> None:
        """Carries out an order of the node. Its lists have the positions of events."""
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
                calls = event.calls
                event.calls = []
                self._run(event, calls)


class _Call:
    """A call of listeners that a held event has kept, to make it if the event is run here after all."""

    def __init__(self, call: Callable[..., None], args: tuple[Any, ...]) -> None:
        self._call = call
        self._args = args

    def keep_arguments(self) -> None:
        """Preserves the arguments as they are now, when the parser has returned and listeners would first see them."""
        self._args = tuple(Snapshot(arg) for arg in self._args)

    def __call__(self) -> None:
        self._call(*(arg.restore() if isinstance(arg, Snapshot) else arg for arg in self._args))


def _voice_client(get: Callable[[Any], Any], guild_id: Any) -> Any:
    """Hides a voice client from the parser of an event that doesn't run here.

    The parsers of voice events call the voice client directly, and not through dispatch.
    """
    event = current.get()
    if event is not None and event.mode != RUN and sys._getframe(1).f_code.co_name.startswith("parse_voice"):
        return None
    return get(guild_id)


def _within(event: Event, calls: list[Callable[[], None]]) -> None:
    """Makes calls in an event's context."""
    token = current.set(event)
    try:
        for call in calls:
            call()
    except Exception as error:
        # The error isn't raised. It would end this process, and then every later one that catches up on this event.
        warn(f"the Discord library failed to process an event:\n{traceback.format_exc().rstrip()}")
        count_failure(error)
    finally:
        current.reset(token)
