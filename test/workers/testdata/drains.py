"""The bots of drains.js, in discord.py."""

import asyncio
import contextlib
import os
import signal
import time
from typing import Any


def record(kind: str, id: object = "[]") -> None:
    with open(os.environ["CALLS"], "a") as calls:
        calls.write(f"{os.getpid()} {time.time_ns() // 1000} {kind} 0 {id}\n")


record("started")

import discord  # noqa: E402
import yarl  # noqa: E402

if api := os.environ.get("DISCORD_API"):
    discord.http.Route.BASE = api + "/v10"
    discord.gateway.DiscordWebSocket.DEFAULT_GATEWAY = yarl.URL(api).origin().with_scheme("ws")

KIND = os.environ["KIND"]
intents = discord.Intents(guilds=True, guild_messages=True, message_content=True)
bot = discord.Client(intents=intents, guild_ready_timeout=0.2)
cooldowns: set[str] = set()
kept: list[Any] = []


async def ask(message: discord.Message) -> None:
    record("asked", message.id)
    view = discord.ui.View(timeout=120).add_item(discord.ui.Button(label="Stop", custom_id="stop"))
    await message.channel.send("thinking", view=view if KIND == "stop-buttons" else None)
    await asyncio.sleep(5)
    view.stop()
    record("answered", message.id)


async def delete_later(message: discord.Message) -> None:
    await asyncio.sleep(5)
    await message.delete()


@bot.event
async def on_message(message: discord.Message) -> None:
    name, _, id = message.content.partition(" ")
    loop = asyncio.get_running_loop()
    if name == "!ping":
        await message.channel.send(f"pong {id}")
    elif name == "chat":
        record("chat", id)
        if KIND == "ticket-timers":
            cooldowns.add(id)
            loop.call_later(5, lambda: cooldowns.discard(id))
    elif name == "!pay":
        record("charge", id)
        await message.channel.send(f"paid {id}.")
    elif name == "!ask":
        await ask(message)
    elif name == "!close":
        await message.channel.send("closing", delete_after=5)
        kept.append(asyncio.create_task(delete_later(await message.channel.send("closing"))))
        loop.call_later(9, asyncio.create_task, (await message.channel.send("closing")).delete())
        record("closed")


@bot.event
async def on_interaction(interaction: discord.Interaction) -> None:
    """As py-cord does, the listener waits for the user's next key."""
    await interaction.response.autocomplete([])
    record("completed")
    with contextlib.suppress(TimeoutError):
        await bot.wait_for("interaction", timeout=3)


@bot.event
async def on_raw_message_delete(_: object) -> None:
    record("deleted")


@bot.event
async def on_ready() -> None:
    record("ready")


def end(*_: object) -> None:
    record("signalled")
    os._exit(0)


signal.signal(signal.SIGINT, end)
signal.signal(signal.SIGTERM, end)
bot.run(os.environ["DISCORD_TOKEN"])
