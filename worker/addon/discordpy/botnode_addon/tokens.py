"""Tells the worker's bot from others. A token's first part is its user's id, and so is the key's.

Whatever doesn't look like a token is a placeholder, and stands for the worker's bot.
"""

from __future__ import annotations

import binascii
import re

from .environment import KEY, SIMULATED

_TOKEN = re.compile(r"(?:Bot\s*)?([\w-]+)=*\.[\w-]{6,}\.[\w-]{27,}", re.I)
_BOT = re.compile(r"Bot(?: |$)", re.I)


def _user_of(token: object) -> str:
    parts = _TOKEN.fullmatch(str(token).strip())
    try:
        user = binascii.a2b_base64(parts[1] + "==") if parts else b""
    except ValueError:
        return ""
    return user.decode() if re.fullmatch(rb"\d{15,20}", user) else ""


_OWN = _user_of(KEY)
# The user as whom the program logs in. A simulator's bot plays whichever is first.
_played = "" if SIMULATED else _OWN


def check_login(token: object) -> None:
    """Raises an error if a client is about to log in as another bot."""
    global _played
    user = _user_of(token)
    _played = _played or user
    if user and user != _played:
        raise RuntimeError(
            f"botnode runs this program as bot {_played}, but it logs in with a token of bot {user}: "
            "give the node and the program the same token, and run each bot as a program of its own"
        )


def is_own(authorization: str) -> bool:
    """Reports whether a header stands for the worker's bot. That of another bot is an error in a simulation."""
    if KEY in authorization:
        return True
    if not _BOT.match(authorization):
        return False
    user = _user_of(authorization)
    if user in ("", _OWN, _played):
        return True
    if not SIMULATED:
        return False
    if not _played:  # it may be the real token of the bot that is played
        return True
    raise RuntimeError(f"botnode simulates Discord for bot {_played}, and sends no request with a token of bot {user}")


def is_private(authorization: str) -> bool:
    """Reports whether an Authorization header must not reach Discord."""
    return KEY in authorization or (SIMULATED and bool(_BOT.match(authorization)))
