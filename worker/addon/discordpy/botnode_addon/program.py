"""Tells the bot's own code, called the program, from that of Python, of installed packages and of the add-on."""

from __future__ import annotations

import os
import sys

# The packages of discord.py and its forks. The package of py-cord is called discord, too.
LIBRARIES = ("discord", "nextcord", "disnake")

STDLIB = os.path.dirname(os.__file__) + "/"

# The folders of installed packages that count as the program.
_own_packages: tuple[str, ...] = ()
# How the names of files begin that don't count as the program, even outside of site-packages.
_foreign: tuple[str, ...] = (STDLIB, os.path.dirname(__file__), "<frozen")


def is_program(file: str) -> bool:
    """Reports whether a file of code is the program's own."""
    if file.startswith(_own_packages):
        return True
    return not file.startswith(_foreign) and "-packages/" not in file


def add_package(package: str) -> None:
    """Makes a package count as the program, even though it is installed."""
    global _own_packages
    _own_packages = tuple({*_own_packages, *_folders(package)})


def remove_package(package: str) -> None:
    """Makes a package count as installed, wherever it is."""
    global _foreign
    _foreign += _folders(package)


def _folders(package: str) -> tuple[str, ...]:
    return tuple(folder + "/" for folder in getattr(sys.modules.get(package), "__path__", ()))
