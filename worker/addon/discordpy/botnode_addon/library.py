"""Hooks discord.py, or one of its forks, when the program has imported it.

The login is always hooked, so that the bot logs in at the botnode node. The hooks that tell the node when each event is
finished are added only if this version of the library has all the names that they need.
"""

from __future__ import annotations

import functools
import importlib
import weakref
from types import SimpleNamespace
from typing import Any

from . import background, blocking, caught, names, program, ready, redirect, reruns, schedulers, timers, voice, waits
from .connection import Connection
from .deploy import Deploy
from .environment import IS_EXEC, KEY, URL
from .follow import count_failure, follow_listeners, follow_requests, watch_queues
from .gateway import Gateway
from .imports import after_import
from .link import Link, fail, warn
from .patch import around, find
from .printed import Copier
from .sigterm import Sigterm
from .standby import Standby
from .usage import Usage

# The newest major version that the add-on is known to fit. Version 3 of nextcord is like its version 2.
MAJOR = 2
MAJOR_OF = {"nextcord": 3}

_CURE = "use another version of the library, or upgrade botnode"

# What the libraries call when a command, a view or a modal has raised an exception. Each has some of these.
FAILURES = (
    "app_commands.CommandInvokeError.__init__",
    "ApplicationCommandInvokeError.__init__",
    "ApplicationInvokeError.__init__",
    "ui.View.on_error",
    "ui.Modal.on_error",
)

_hooked = False


def hook(package: Any) -> None:
    """Hooks the first library that a process imports."""
    global _hooked
    # A fork may come with a package called discord that only imports the fork's names. That package is skipped.
    if _hooked or not getattr(find(package, "Client"), "__module__", "").startswith(package.__name__ + "."):
        return
    _hooked = True
    name = f"{_title(package)} {find(package, '__version__')}"
    aiohttp = importlib.import_module("aiohttp")
    if find(aiohttp, "ClientSession._request") is None:
        fail(f"aiohttp {aiohttp.__version__} is not supported: use aiohttp 3, or upgrade botnode")
    if IS_EXEC:
        _hook_for_exec(package)
        return
    # They never count as the program's own code, wherever they are installed, so that a pause doesn't hold their
    # timers.
    for module in (package, aiohttp):
        program.remove_package(module.__name__)
    major = str(find(package, "__version__")).partition(".")[0]
    if major.isdigit() and int(major) > MAJOR_OF.get(package.__name__, MAJOR):
        warn(f"{name} is untested: if the bot misbehaves, {_CURE}")
    lacks = names.lacking(package)
    link = Link(URL, KEY, name, lacks)
    redirect.open_link = link.open
    redirect.key_of_process = lambda: link.key
    if find(package, "Client.login"):
        around(package.Client, "login")(redirect.login)
    if lacks:
        warn(
            f"{name} lacks {lacks}, so events are acknowledged on receipt, and those in progress may be lost "
            f"when the worker stops: {_CURE}"
        )
        return
    _warn_of_limits(package, name, link)
    can_pause = names.can_pause(package)  # before the hooks hide the library's code
    Sigterm(link)
    reruns.watch(package)
    _mark_nonces(package)
    Usage(package, link)
    _follow_events(package, link, can_pause)
    _count_failures(package)
    caught.watch(link)
    background.watch(link)
    package.Client.before_identify_hook = _identify_at_once


def _hook_for_exec(package: Any) -> None:
    """Hooks only the login, for a command that has no link to the node and gets no events."""
    redirect.open_link = lambda: None
    if find(package, "Client.login"):
        around(package.Client, "login")(redirect.login)
    package.Client.before_identify_hook = _identify_at_once


def _mark_nonces(package: Any) -> None:
    """Marks the nonces that discord.py makes up from 2.4 on.

    A rerun would have other ones, so the node replaces them. It keeps all others. The module abc uses secrets for
    nothing else.
    """
    if secrets := find(package, "abc.secrets"):
        marked = {"randbits": lambda bits: f"bn-_{secrets.randbits(bits)}"}
        package.abc.secrets = SimpleNamespace(**{**vars(secrets), **marked})


def _title(package: Any) -> str:
    title = str(getattr(package, "__title__", package.__name__))
    return "discord.py" if title == "discord" else title


def _warn_of_limits(package: Any, name: str, link: Link) -> None:
    """Warns of each name that the library lacks and that the add-on can do without."""
    def check(module: Any, wanted: dict[str, tuple[str, ...]]) -> None:
        for limit in names.limits(module, wanted):
            warn(f"{name} lacks {limit}: {_CURE}")
            link.limits.append(limit)

    check(package, names.WANTED)
    if _title(package) == "discord.py":
        check(package, names.WANTED_OF_ORIGINAL)
    after_import(package.__name__ + ".ext.commands", lambda module: check(module, names.WANTED_OF_COMMANDS))


def _follow_events(package: Any, link: Link, can_pause: bool) -> None:
    """Hooks the library's connections, listeners and requests, so that each event is followed until it is finished."""
    standby = Standby(link)
    copier = Copier(link)
    gateways: weakref.WeakKeyDictionary[Any, Gateway] = weakref.WeakKeyDictionary()
    websocket = package.gateway.DiscordWebSocket
    from_client = websocket.from_client.__func__

    @functools.wraps(from_client)
    async def connect(cls: type, client: Any, **options: Any) -> Any:
        link.describe_client = functools.partial(_describe, client)
        link.open()
        client.http.token = link.key
        copier.hook_streams()
        ws = await from_client(cls, client, **options)  # so far the connection has read only HELLO
        if client not in gateways:
            gateways[client] = Gateway(client, link, standby)
        Connection(ws, gateways[client])
        return ws

    async def login(original: Any, client: Any, /, *args: Any, **kwargs: Any) -> Any:
        # A tasks.loop that starts in setup_hook opens the link before the client connects.
        link.describe_client = functools.partial(_describe, client)
        home = type(client).__module__.partition(".")[0]
        # A subclass of the client may be in an installed package, as that of the bot Red is. That package is then the
        # program.
        if home != package.__name__:
            program.add_package(home)
        ready.watch_start(client)  # setup_hook runs in the login
        with timers.logging_in():
            return await original(client, *args, **kwargs)

    async def close(original: Any, client: Any) -> None:
        if client in gateways:
            link.stopping = True
            gateways[client].stop()
        ready.end_start(client)
        await original(client)

    websocket.from_client = classmethod(connect)
    voice.confirm_departures(websocket, link)
    schedulers.watch(package, standby, can_pause)
    if can_pause:
        waits.watch(package)
        Deploy(link, gateways)
    around(package.Client, "login")(login)
    follow_listeners(package.Client)
    watch_queues()
    blocking.watch()
    # Requests are followed here and not in aiohttp, so that one counts while it still waits in the library's queue.
    follow_requests(package.http.HTTPClient)
    follow_requests(package.webhook.async_.AsyncWebhookAdapter)
    around(package.Client, "close")(close)
    around(package.AutoShardedClient, "close")(close)
    package.Client.botnode_event_key = property(reruns.event_key)


def _describe(client: Any) -> dict[str, Any]:
    """Returns the fields of the link's first message that describe a client."""
    cache_size = find(client, "_connection._messages.maxlen")
    return {"max_messages": cache_size if isinstance(cache_size, int) else 0, **_shards_of(client)}


def _shards_of(client: Any) -> dict[str, Any]:
    """Returns the fields of the link's first message that name a client's shards. They are empty if it has all."""
    total = getattr(client, "shard_count", None)
    single = getattr(client, "shard_id", None)
    shards = list(getattr(client, "shard_ids", None) or ([] if single is None else [single]))
    are_numbers = all(isinstance(number, int) for number in [total, *shards])
    if not shards or not are_numbers or len(shards) >= (total or 0):
        return {}
    return {"shards": shards, "total_shards": total}


def _count_failures(package: Any) -> None:
    for path in FAILURES:
        _count_calls(package, path)
    after_import(package.__name__ + ".ext.commands", lambda module: _count_calls(module, "CommandInvokeError.__init__"))


def _count_calls(module: Any, path: str) -> None:
    """Makes each call of the method at a dotted path count as a failure of the current event."""
    def count(original: Any, /, *args: Any, **kwargs: Any) -> Any:
        count_failure(next((arg for arg in args[1:] if isinstance(arg, Exception)), None))
        return original(*args, **kwargs)

    if find(module, path):
        owner, _, name = path.rpartition(".")
        around(find(module, owner), name)(count)


async def _identify_at_once(client: Any, shard_id: int | None, *, initial: bool = False) -> None:
    """Replaces the wait of five seconds between shards. It is for a limit of Discord that the node doesn't have."""
