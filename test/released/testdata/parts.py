"""A worker with a range of shards, which tells what botnode has put into its environment."""

import asyncio
import json
import os

import discord

NEVER = asyncio.Event()  # global, since Python collects a task that waits for something that nothing refers to
SHARDS = json.loads(os.environ["SHARDS"])
intents = discord.Intents(guilds=True, guild_messages=True, message_content=True)
bot = discord.AutoShardedClient(intents=intents, shard_ids=SHARDS, shard_count=int(os.environ["SHARD_COUNT"]))


@bot.event
async def on_message(m):
    verb = m.content.partition(" ")[0]
    if verb == "!hang" and "HANG" in os.environ:
        await NEVER.wait()
    elif verb == "!part":
        await m.reply(f"shards {SHARDS}, port {os.environ['PORT']}")


bot.run(os.environ["DISCORD_TOKEN"])
