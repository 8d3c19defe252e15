"""botnode's add-on for discord.py 2 and its forks. docs/design/workers.md says what it owes the node.

Until asyncio, a library or an HTTP client is imported, nothing is loaded but this file and those that it imports.
"""

from . import audit, databases, environment
from .imports import after_import
from .program import LIBRARIES

HTTP_CLIENTS = ("aiohttp", "http.client", "httpx", "urllib3")


def install() -> None:
    """Arranges for a library to be hooked when the program imports it."""
    audit.watch()
    environment.hook_launchers()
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
    __import__("asyncio")  # first, since its hook needs all of ports
    from . import ports

    ports.watch_http_server(module)


def _hook_http_client(module: object) -> None:
    from .transports import hook

    hook(module)
