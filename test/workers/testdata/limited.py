"""The bot of limited.js, in discord.py. This library asks for a guild's members by itself."""

import asyncio
import functools
import operator
import os
import time

import discord
import yarl
from discord.ext import commands

if api := os.environ.get("DISCORD_API"):
    discord.http.Route.BASE = api + "/v10"
    discord.gateway.DiscordWebSocket.DEFAULT_GATEWAY = yarl.URL(api).origin().with_scheme("ws")

intents = discord.Intents(guilds=True, members=True, guild_messages=True, message_content=True)
bot = commands.Bot("!", intents=intents, guild_ready_timeout=0.2, max_ratelimit_timeout=60)
Context = commands.Context[commands.Bot]


def record(kind: str, value: object) -> None:
    with open(os.environ["CALLS"], "a") as calls:
        print(os.getpid(), time.time_ns() // 1000, kind, 0, value, file=calls)


def xor_of_ids(guild: discord.Guild) -> int:
    return functools.reduce(operator.xor, (member.id for member in guild.members))


@bot.command()
async def ping(ctx: Context, id: str) -> None:
    await ctx.send(f"pong {id}")


@bot.command()
async def members(ctx: Context, wanted: int) -> None:
    """Gives the list, which arrives in the background, a third of the time that Discord's limit would take."""
    deadline = time.monotonic() + 10
    while xor_of_ids(ctx.guild) != wanted and time.monotonic() < deadline:
        await asyncio.sleep(0.05)
    record("members", xor_of_ids(ctx.guild))


@bot.command()
async def rename(ctx: Context, name: str) -> None:
    try:
        await ctx.channel.edit(name=name)
        record("renamed", name)
    except discord.RateLimited:
        record("limited", name)


@bot.command()
async def lock(ctx: Context) -> None:
    if isinstance(ctx.channel, discord.Thread):
        await ctx.channel.edit(locked=True)
    else:
        await ctx.channel.edit(overwrites={ctx.guild.default_role: discord.PermissionOverwrite(send_messages=False)})
    record("locked", ctx.channel.id)


@bot.event
async def on_ready() -> None:
    record("ready", "[]")


while os.path.exists("hold-start.log"):
    time.sleep(0.02)
bot.run(os.environ["DISCORD_TOKEN"])
