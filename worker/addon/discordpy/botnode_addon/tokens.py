"""Tells the bot that botnode runs from any other bot whose token the program may use.

Only the requests of botnode's bot go to the node. The first part of a token is the bot's user id in base64. The key,
which botnode gives the program in place of the real token, has the same form. A value that doesn't look like a token is
taken for a placeholder, and stands for botnode's bot.
"""

from __future__ import annotations

import binascii
import re

from .environment import KEY, SIMULATED

_TOKEN = re.compile(r"(?:Bot\s*)?([\w-]+)=*\.[\w-]{6,}\.[\w-]{27,}", re.I)
_BOT = re.compile(r"Bot(?: |$)", re.I)


def _user_of(token: object) -> str:
    """Returns the user id in a token, or "" if the value isn't a token."""
    parts = _TOKEN.fullmatch(str(token).strip())
    try:
        user = binascii.a2b_base64(parts[1] + "==") if parts else b""
    except ValueError:
        return ""
    return user.decode() if re.fullmatch(rb"\d{15,20}", user) else ""


# The user id of botnode's bot.
_OWN = _user_of(KEY)
# The user id with which the program may log in. With a simulated Discord, the simulated bot stands in for whichever bot
# logs in first.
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
    """Reports whether an Authorization header stands for botnode's bot.

    With a simulated Discord, it raises an error for the token of another bot, since that request would go to the real
    Discord.
    """
    if KEY in authorization:
        return True
    if not _BOT.match(authorization):
        return False
    user = _user_of(authorization)
    if user in ("", _OWN, _played):
        return True
    if not SIMULATED:
        return False
    if not _played:  # nobody has logged in yet, so it may be the token of the bot that will
        return True
    raise RuntimeError(f"botnode simulates Discord for bot {_played}, and sends no request with a token of bot {user}")


def is_private(authorization: str) -> bool:
    """Reports whether an Authorization header must not reach the real Discord."""
    if KEY in authorization:
        return True
    return SIMULATED and bool(_BOT.match(authorization))
