"""botnode's add-on for discord.py 2 and its forks. docs/design/workers.md says what it owes the node.

Until a library is imported, nothing is loaded but this file, imports.py and hazards.py.
"""

from . import hazards
from .imports import after_import

# py-cord's package is called discord, too.
LIBRARIES = ("discord", "nextcord", "disnake")


def install() -> None:
    """Arranges for a library to be hooked when the program imports it."""
    hazards.watch()
    for name in LIBRARIES:
        after_import(name, _hook)


def _hook(package: object) -> None:
    from .library import hook

    hook(package)
