"""The bot of chores.js, in discord.py."""

import asyncio
import os
import time

import discord
import yarl
from discord.ext import commands

if api := os.environ.get("DISCORD_API"):
    discord.http.Route.BASE = api + "/v10"
    discord.gateway.DiscordWebSocket.DEFAULT_GATEWAY = yarl.URL(api).origin().with_scheme("ws")

intents = discord.Intents(guilds=True, guild_messages=True, message_content=True)
bot = commands.Bot("!", intents=intents, guild_ready_timeout=0.2)


def record(kind: str, id: object = "[]") -> None:
    with open(os.environ["CALLS"], "a") as calls:
        calls.write(f"{os.getpid()} {time.time_ns() // 1000} {kind} 0 {id}\n")


async def remind_later(ctx: commands.Context) -> None:
    await asyncio.sleep(600)
    await ctx.reply("it is time")


@bot.command()
async def ping(ctx: commands.Context, id: str) -> None:
    record("pinged", id)
    await ctx.send(f"pong {id}")


@bot.command()
async def remind(ctx: commands.Context, how: str) -> None:
    record("reminds")
    reminder = asyncio.create_task(remind_later(ctx))
    if how == "awaited":
        await reminder


@bot.event
async def on_ready() -> None:
    record("ready")


record("started")
while os.path.exists("hold-start.log"):
    time.sleep(0.02)
bot.run(os.environ["DISCORD_TOKEN"])
