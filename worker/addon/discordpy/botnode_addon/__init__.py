"""botnode's add-on for discord.py 2 and its forks.

The add-on points the library at the botnode node in place of Discord, and tells the node when each event has been
handled. worker/link/link.go has the messages.

Every Python process that the bot starts loads this file. To keep those starts fast, the rest of the add-on is loaded
only when the program imports asyncio, a Discord library or an HTTP client.
"""

from . import audit, databases, environment
from .imports import after_import
from .program import LIBRARIES

HTTP_CLIENTS = ("aiohttp", "http.client", "httpx", "urllib3")


def install() -> None:
    """Installs the general hooks, and arranges for each library to be hooked when the program imports it."""
    environment.hook_launchers()
    if not environment.IS_EXEC:
        audit.watch()
        after_import("asyncio", _hook_asyncio)
        after_import("http.server", _hook_http_server)
        after_import("uvloop", databases.watch_uvloop)
    for name in HTTP_CLIENTS:
        after_import(name, _hook_http_client)
    for name in LIBRARIES:
        after_import(name, _hook)


def _hook(package: object) -> None:
    from .library import hook

    hook(package)


def _hook_asyncio(_: object) -> None:
    from . import ports, timers

    timers.watch()
    ports.watch_asyncio()


def _hook_http_server(module: object) -> None:
    # ports.py imports asyncio, whose hook in turn needs all of ports.py. So asyncio is imported first.
    __import__("asyncio")
    from . import ports

    ports.watch_http_server(module)


def _hook_http_client(module: object) -> None:
    from .transports import hook

    hook(module)
