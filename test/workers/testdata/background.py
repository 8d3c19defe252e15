"""A bot that fails outside of its listeners. A message tells it to end in one of several ways."""

import asyncio
import logging
import os
import sys
import threading

import discord
from discord.ext import tasks

log = logging.getLogger("discord")
intents = discord.Intents.default()
intents.members = True
intents.message_content = True
client = discord.Client(intents=intents)
orders = []

try:
    raise OSError(f"at load time, with {os.environ['DISCORD_TOKEN']}")
except OSError:
    log.exception("a plugin is left out")


async def fail(text: str) -> None:
    raise TypeError(text)


async def fail_elsewhere() -> None:
    raise TypeError("kept")  # one raise is one group of errors


async def remind(times: int) -> None:
    for _ in range(times):
        try:
            await fail("in an interval")
        except TypeError:
            log.exception("no reminder")
        await asyncio.sleep(0.01)


@tasks.loop(seconds=1)
async def plain() -> None:
    await client.get_partial_messageable(1).send("x")


@tasks.loop(seconds=1)
async def handled() -> None:
    await fail("logged by the handler")


@handled.error
async def log_error(_: BaseException) -> None:
    log.exception("the loop has failed")


@client.event
async def setup_hook() -> None:
    plain.start()
    handled.start()
    asyncio.create_task(remind(50))
    asyncio.create_task(fail("dropped"))
    client.kept = asyncio.create_task(fail_elsewhere())
    threading.Thread(target=lambda: 1 / 0).start()
    try:
        await asyncio.create_task(fail("awaited, and so handled"))
    except TypeError:
        pass


@client.event
async def on_ready() -> None:
    with open(os.environ["CALLS"], "a") as calls:
        calls.write(f"{os.getpid()} 0 ready 0 []\n")


@client.event
async def on_message(message: discord.Message) -> None:
    orders.append(message.content)


async def main() -> None:
    discord.utils.setup_logging()
    running = [asyncio.create_task(client.start(os.environ["DISCORD_TOKEN"]))]
    while True:
        await asyncio.sleep(0.01)
        order = orders.pop(0) if orders else ""
        if order == "!repeat":
            running.append(asyncio.create_task(remind(sys.maxsize)))
        elif order == "!exit":
            os._exit(1)
        elif order == "!fatal":
            try:
                raise SyntaxError("the last words")
            except SyntaxError:
                log.exception("giving up")
                os._exit(1)
        elif order == "!leak":
            try:
                bytearray(1 << 60)  # no system has that much, so nothing is allocated
            finally:
                await client.close()


asyncio.run(main())
