"""A bot whose listener runs each message as code, while it handles a KeyError."""

import asyncio
import concurrent.futures
import contextvars
import importlib
import logging
import os
import signal
import sys
import traceback

discord = importlib.import_module(os.environ.get("LIBRARY", "discord"))
asyncio.set_event_loop(asyncio.new_event_loop())  # the forks ask for one
log = logging.getLogger("bot")
log.setLevel(logging.DEBUG)
log.addHandler(logging.StreamHandler())
client = discord.Client(intents=discord.Intents.all(), chunk_guilds_at_startup=False)
NAMES = {"asyncio": asyncio, "log": log, "logging": logging, "signal": signal, "sys": sys, "traceback": traceback}


@client.event
async def on_ready() -> None:
    try:
        raise OSError("at the start")
    except OSError:
        log.exception("not loaded")
    print("ready", flush=True)


def fail_in_a_library():
    parsed = concurrent.futures.ThreadPoolExecutor().submit(int, "not a number")
    log.error("like a reconnect, this passes through none of the program's code", exc_info=parsed.exception())


def fail(times):
    for _ in range(times):
        try:
            raise ValueError("again")
        except ValueError:
            log.makeRecord("bot", logging.ERROR, "", 0, "", (), sys.exc_info())  # faster than printing it


NAMES.update(fail=fail, fail_in_a_library=fail_in_a_library, contextvars=contextvars)


@client.event
async def on_message(message: discord.Message) -> None:
    try:
        raise KeyError("a")
    except KeyError as error:
        result = eval(message.content, {**NAMES, "error": error, "client": client})
    if asyncio.iscoroutine(result):
        await result


client.run("token")
