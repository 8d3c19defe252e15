"""A program with a range of shards, which does what shard.js does. SHARDS is a list such as [0,1]."""

import asyncio
import json
import os
import sys
import time

import discord
import yarl
from discord.ext import tasks

import shop

if api := os.environ.get("DISCORD_API"):
    discord.http.Route.BASE = api + "/v10"
    discord.gateway.DiscordWebSocket.DEFAULT_GATEWAY = yarl.URL(api).origin().with_scheme("ws")

if len(sys.argv) > 1:
    SHARDS = list(range(int(sys.argv[1]), int(sys.argv[2]) + 1))
else:
    SHARDS = json.loads(os.environ["SHARDS"])


def record(kind, *details):
    with open(os.environ["CALLS"], "a") as calls:
        calls.write(f"{os.getpid()} {time.time_ns() // 1000} {kind} 0 {json.dumps(details)}\n")


def is_held(name):
    return os.path.exists(f"{os.environ.get('GATES', '.')}/hold-{name}.log")


class Bot(discord.AutoShardedClient):
    async def setup_hook(self):
        self.hourly.start()  # it runs before the first shard connects
        discord.app_commands.CommandTree(self).add_command(shop.pay)

    @tasks.loop(hours=1)
    async def hourly(self):
        pass

    async def before_identify_hook(self, shard_id, *, initial=False):
        pass  # the simulator has no limit

    async def on_ready(self):
        record("ready", SHARDS[0])
        await asyncio.to_thread(wait, "loading")

    async def on_message(self, m):
        word, _, argument = m.content.partition(" ")
        if word == "!echo":
            await m.channel.send(f"echo {argument}")
        elif word == "!crash":
            sys.exit("RangeError: on purpose")
        elif word == "!block":
            record("blocks")
            wait("block")
        else:
            await shop.on_message(m)


def wait(name):
    while is_held(name):
        time.sleep(0.02)


record("started", SHARDS[0])
time.sleep(int(os.environ.get("START_MS", 0)) / 1000)
wait(f"shard-{SHARDS[0]}")
intents = discord.Intents(guilds=True, guild_messages=True, message_content=True)
total = int(os.environ["SHARD_COUNT"])
Bot(intents=intents, shard_ids=SHARDS, shard_count=total, guild_ready_timeout=0.1).run(os.environ["DISCORD_TOKEN"])
