"""A vote tracker. It takes web hooks on a port, keeps them in a file, and counts commands in Redis."""

import asyncio
import os
import pathlib
import urllib.parse

import discord
from aiohttp import web

# This stands for python-dotenv, which the servers lack.
for line in pathlib.Path(".env").read_text().splitlines():
    name, _, value = line.partition("=")
    os.environ.setdefault(name, value)


def append(path: str, text: str) -> None:
    with open(path, "a") as file:
        print(text, file=file)


async def take_vote(request: web.Request) -> web.Response:
    vote = request.match_info["vote"]
    append("data/votes", vote)
    append("/opt/bot/delivered.log", vote)  # it isn't replicated, so it tells what this machine has got
    if vote.startswith("stuck"):
        await asyncio.Event().wait()
    return web.Response()


async def count() -> int:
    host = urllib.parse.urlparse(os.environ["REDIS_URL"]).hostname
    reader, writer = await asyncio.open_connection(host, 6379)
    writer.write(b"INCR calls\r\n")
    answer = await reader.readline()
    writer.close()
    return int(answer[1:])


class Bot(discord.Client):
    async def setup_hook(self) -> None:
        app = web.Application()
        app.router.add_route("*", "/{vote}", take_vote)
        runner = web.AppRunner(app)
        await runner.setup()
        await web.TCPSite(runner, "0.0.0.0", 8080).start()

    async def on_message(self, message: discord.Message) -> None:
        if message.content == "!count":
            await message.reply(f"{os.environ['GREETING']} {await count()}")


append("/opt/bot/started.log", "started")
intents = discord.Intents.default()
intents.message_content = True
Bot(intents=intents).run(os.environ["DISCORD_TOKEN"])
