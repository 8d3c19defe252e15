"""Tells the program's own code from that of Python, of installed packages and of the add-on."""

from __future__ import annotations

import os
import sys

# The packages of discord.py and its forks. The package of py-cord is called discord, too.
LIBRARIES = ("discord", "nextcord", "disnake")

STDLIB = os.path.dirname(os.__file__) + "/"

_own_packages: tuple[str, ...] = ()
_foreign: tuple[str, ...] = (STDLIB, os.path.dirname(__file__), "<frozen")


def is_program(file: str) -> bool:
    """Reports whether a file of code belongs to no other installed package, and not to the add-on."""
    return file.startswith(_own_packages) or not (file.startswith(_foreign) or "-packages/" in file)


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
