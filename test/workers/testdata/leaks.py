"""A bot that keeps some memory for ever with each command."""

import asyncio
import os
import sys

import discord
from discord import app_commands

HELPER = "import time; kept = b'x' * 300_000_000; time.sleep(50)"

intents = discord.Intents.default()
intents.members = True
intents.message_content = True
client = discord.Client(intents=intents)
tree = app_commands.CommandTree(client)
kept: list[bytes] = []


@tree.command()
async def ping(interaction: discord.Interaction) -> None:
    kept.append(os.urandom(400_000))
    await asyncio.sleep(0.2)
    await interaction.response.send_message("pong")


@tree.command()
async def convert(interaction: discord.Interaction) -> None:
    await interaction.response.defer()
    helper = await asyncio.create_subprocess_exec(sys.executable, "-c", HELPER)
    await interaction.followup.send(f"exit code {await helper.wait()}")


@client.event
async def on_ready() -> None:
    with open(os.environ["CALLS"], "a") as calls:
        calls.write(f"{os.getpid()} 0 ready 0 []\n")


client.run(os.environ["DISCORD_TOKEN"])
