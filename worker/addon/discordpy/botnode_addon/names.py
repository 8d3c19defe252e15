"""Lists the names inside discord.py that the add-on relies on, and checks which of them the installed version lacks.

Many of the names are private. "a.b" is an attribute of the package. "a in f" is an attribute of instances, which is
looked for in the code of the function f. "x or y" is for names that differ between discord.py and its forks.
"""

from __future__ import annotations

import contextlib
import importlib
from typing import Any, Iterator

from .patch import find

_SOCKET = "gateway.DiscordWebSocket"
_STATE = "state.ConnectionState"

# Without any one of these, the add-on can't tell when an event is finished.
NEEDED = (
    "Client.login",
    "Client.close",
    "Client._run_event",
    "AutoShardedClient.close",
    f"_connection in {_SOCKET}.from_client",
    f"_discord_parsers in {_SOCKET}.from_client",
    f"_dispatch in {_SOCKET}.from_client",
    f"received_message in {_SOCKET}.poll_event",
    f"_discord_parsers in {_SOCKET}.received_message",
    f"dispatch in {_STATE}.__init__",
    f"handlers in {_STATE}.__init__",
    f"_chunk_requests in {_STATE}.__init__",
    f"_chunk_and_dispatch in {_STATE}.parse_guild_create",
    "http.HTTPClient.request",
    "webhook.async_.AsyncWebhookAdapter.request",
    "ext.tasks.Loop._loop",
)

# Without any one of these, a process can't stay beside its successor during a deploy to finish its conversations.
NEEDED_TO_PAUSE = (
    "ext.tasks.Loop._try_sleep_until",
    "ext.tasks.Loop._call_loop_function",
    "Client._schedule_event",
    "_listeners in Client.wait_for",
    f"_get_voice_client in {_STATE}.parse_voice_state_update",
)

_RERUN = "a listener that waits for a user may run again"
_UNCOUNTED = "the errors of commands and views may not be counted"
_SLOW = "the bot may start slowly"

# The names that the add-on can do without, grouped by what happens if one is missing.
WANTED: dict[str, tuple[str, ...]] = {
    _RERUN: ("Client.wait_for", "ui.View.wait", f"{_STATE}.store_view"),
    "a deploy ends open conversations": NEEDED_TO_PAUSE,
    _UNCOUNTED: ("ui.View.on_error", "ui.Modal.on_error"),
    "a list of members may be out of date after a new session": (
        f"_get_create_guild in {_STATE}.parse_guild_create",
        f"_chunk_guilds in {_STATE}.__init__",
        f"{_STATE}.chunk_guild",
        f"{_STATE}.process_chunk_requests",
        f"_users in {_STATE}.store_user",
        "Guild._add_member",
        "Guild._large",
        "Guild._remove_member",
        "User._update",
    ),
    _SLOW: (
        "Client.before_identify_hook",
        f"_ready_state in {_STATE}.parse_ready",
        "shard_ids in state.AutoShardedConnectionState.__init__",
    ),
    "a program that blocks may lose its connection": (
        f"_max_heartbeat_timeout in {_SOCKET}.poll_event",
        f"_keep_alive in {_SOCKET}.received_message",
        "heartbeat_timeout in gateway.KeepAliveHandler.run",
    ),
    "a view may keep its event open": (
        "ui.View._View__timeout_task_impl or ui.View._BaseView__timeout_task_impl or ui.View._timeout_task_impl"
        " or ui.View._ItemInterface__timeout_task_impl",
    ),
    "follow-ups may pass the node by": ("Client.application_id",),
    "listeners may see later changes of their arguments": (
        "Member._user", "Message.author", "Message.channel", "Reaction.message", "RawReactionActionEvent.member",
        "RawMessageUpdateEvent.cached_message",
    ),
}

# More such names, which only discord.py itself is sure to have, and not its forks.
WANTED_OF_ORIGINAL: dict[str, tuple[str, ...]] = {
    _RERUN: ("ui.Modal.wait",),
    _UNCOUNTED: ("app_commands.CommandInvokeError",),
    _SLOW: (
        "Client.persistent_views",
        "_listeners in Client.wait_for",
        "_ready_states in state.AutoShardedConnectionState.__init__",
        "_command_tree in app_commands.CommandTree.__init__",
        "_global_commands in app_commands.CommandTree.__init__",
        "_guild_commands in app_commands.CommandTree.__init__",
        "_context_menus in app_commands.CommandTree.__init__",
    ),
    "a voice connection may keep its event open": (
        "VoiceClient.poll_voice_ws or voice_state.VoiceConnectionState._poll_voice_ws",
    ),
}

# More such names in ext.commands, which not every program imports.
WANTED_OF_COMMANDS: dict[str, tuple[str, ...]] = {
    _UNCOUNTED: ("CommandInvokeError",),
    _SLOW: (
        "all_commands in GroupMixin.__init__ or Bot.all_commands",
        "extra_events in Bot.add_listener or extra_events in Bot.on_command_error"
        " or _event_handlers in Bot.add_listener",
    ),
}


def lacking(package: Any) -> str:
    """Returns the first of the NEEDED names that the library lacks, or ""."""
    with contextlib.suppress(ImportError):
        importlib.import_module(package.__name__ + ".ext.tasks")
    return next((name for name in NEEDED if not _has(package, name)), "")


def can_pause(package: Any) -> bool:
    return all(_has(package, name) for name in NEEDED_TO_PAUSE)


def limits(module: Any, wanted: dict[str, tuple[str, ...]]) -> Iterator[str]:
    """Yields the wanted names that a module lacks, each with its consequence."""
    for effect, names in wanted.items():
        for name in names:
            if not any(_has(module, choice) for choice in name.split(" or ")):
                yield f"{name}, so {effect}"


def _has(module: Any, name: str) -> bool:
    """Reports whether a module has a name, in the form "a.b" or "a in f"."""
    attribute, _, path = name.rpartition(" in ")
    if attribute:
        return attribute in (find(module, path + ".__code__.co_names") or ())
    return find(module, path) is not None
