"""The bots of catchup.js, in discord.py."""

import asyncio
import os
import time
from typing import Any

import discord
import yarl

if api := os.environ.get("DISCORD_API"):
    discord.http.Route.BASE = api + "/v10"
    discord.gateway.DiscordWebSocket.DEFAULT_GATEWAY = yarl.URL(api).origin().with_scheme("ws")

intents = discord.Intents(guilds=True, guild_messages=True, message_content=True)
bot = discord.Client(intents=intents, guild_ready_timeout=0.2)
kept: list[Any] = []


def record(kind: str, id: object = "[]") -> None:
    with open(os.environ["CALLS"], "a") as calls:
        calls.write(f"{os.getpid()} {time.time_ns() // 1000} {kind} 0 {id}\n")


class LimitedRoute(discord.http.Route):
    """Has its request start a task that sleeps until a rate limit resets, as nextcord's requests do."""

    def __getattribute__(self, name: str) -> Any:
        if name == "method":
            kept.append(asyncio.create_task(asyncio.sleep(10)))
        return super().__getattribute__(name)


async def read_queue() -> None:
    """Waits for a job from a Redis that has none."""
    redis = await asyncio.start_server(lambda *connection: kept.append(connection), "127.0.0.1", 0)
    reader, writer = await asyncio.open_connection(*redis.sockets[0].getsockname())
    writer.write(b"*3\r\n$5\r\nBLPOP\r\n$4\r\njobs\r\n$1\r\n0\r\n")
    await reader.readline()


@bot.event
async def on_message(message: discord.Message) -> None:
    name, _, argument = message.content.partition(" ")
    if name == "!ping":
        await message.channel.send(f"pong {argument}")
    elif name == "pls":
        await message.channel.send("coins")
    elif name == "scam":
        await message.delete()
        record("deleted")
    elif name == "question":
        record("begins", argument)
        for _ in range(6):  # one long sleep would count as no work
            await asyncio.sleep(1)
        await message.channel.send(f"answer {argument}")
    elif name == "!pay":
        kept.extend(map(asyncio.create_task, (asyncio.to_thread(os.stat, "."), asyncio.Event().wait())))
        await asyncio.wait(kept[-2:], return_when=asyncio.FIRST_COMPLETED)
        await message.channel.send("paid")
    elif name == "!menu":
        view = discord.ui.View(timeout=None).add_item(discord.ui.Button(label="next", custom_id="next"))
        await message.channel.send("menu", view=view)


@bot.event
async def on_interaction(interaction: discord.Interaction) -> None:
    await interaction.response.defer()
    route = LimitedRoute("POST", f"/channels/{interaction.channel_id}/messages")
    await bot.http.request(route, json={"content": "turned"})
    record("clicked")


@bot.event
async def on_ready() -> None:
    record("ready")
    if os.environ["KIND"] == "job-queue":
        await read_queue()
    while os.path.exists("hold-load.log"):
        await bot.fetch_user(bot.user.id)


record("started")
while os.path.exists("hold-start.log"):
    time.sleep(0.02)
bot.run(os.environ["DISCORD_TOKEN"])
