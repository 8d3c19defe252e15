"""A bot that does what jobs.js does. As a part it has the shards in SHARDS, which is a list such as [0,1]."""

import json
import os
import time

import discord
from discord.ext import tasks

SHARDS = json.loads(os.environ.get("SHARDS", "[0]"))


class Bot(discord.AutoShardedClient):
    async def on_ready(self):
        self.job.start()
        self.post.start()

    @tasks.loop(seconds=0.1)
    async def job(self):
        with open(os.environ["CALLS"], "a") as calls:
            calls.write(f"{os.getpid()} {time.time_ns() // 1000} job shard-{SHARDS[0]} []\n")

    @tasks.loop(seconds=1)
    async def post(self):
        await self.get_partial_messageable(int(os.environ["CHANNEL"])).send(str(os.getpid()))


total = int(os.environ.get("SHARD_COUNT", 1))
bot = Bot(intents=discord.Intents(guilds=True), shard_ids=SHARDS, shard_count=total, guild_ready_timeout=0.1)
bot.run(os.environ["DISCORD_TOKEN"])
