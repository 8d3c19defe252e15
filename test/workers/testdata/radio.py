"""A discord.py bot that does what radio.js does. Like the library's own voice client, it awaits Discord's answers."""

import asyncio
import os
import time

import discord


def record(kind: str) -> None:
    with open(os.environ["CALLS"], "a") as calls:
        calls.write(f"{os.getpid()} {time.time_ns() // 1000} {kind} 0 radio\n")


class Player(discord.VoiceProtocol):
    departure: asyncio.Event | None = None

    async def connect(self, **_: object) -> None:
        self.server = asyncio.Event()
        await self.channel.guild.change_voice_state(channel=self.channel)
        await self.server.wait()

    async def on_voice_server_update(self, data: dict) -> None:
        self.server.set()

    async def on_voice_state_update(self, data: dict) -> None:
        if data["channel_id"]:
            return
        if self.departure:
            self.departure.set()
        else:
            record("kicked")

    async def disconnect(self, *, force: bool = False) -> None:
        await self.channel.guild.change_voice_state(channel=None)
        self.departure = asyncio.Event()
        await self.departure.wait()
        record("left")
        self.cleanup()


intents = discord.Intents(guilds=True, members=True, voice_states=True, message_content=True)
bot = discord.Client(guild_ready_timeout=0.5, intents=intents)


@bot.event
async def on_ready() -> None:
    record("ready")
    if not os.path.exists("silent"):
        await bot.get_guild(int(os.environ["GUILD"])).voice_channels[0].connect(cls=Player)
        record("plays")


bot.run(os.environ["DISCORD_TOKEN"])
