"""A bot as most are written: a command logs its error and apologises, or leaves the error to the library's log."""

import logging
import os

import discord
from discord import app_commands

log = logging.getLogger(__name__)
intents = discord.Intents.default()
intents.members = True
intents.message_content = True
client = discord.Client(intents=intents)
tree = app_commands.CommandTree(client)


@tree.command()
async def ping(interaction: discord.Interaction) -> None:
    await interaction.response.send_message("pong")


@tree.command()
async def broken(interaction: discord.Interaction) -> None:
    try:
        raise TypeError("caught on purpose")
    except TypeError:
        log.exception("the command has failed")
        await interaction.response.send_message("Sorry, that went wrong.", ephemeral=True)


@tree.command()
async def fatal(interaction: discord.Interaction) -> None:
    try:
        raise ValueError("thrown on purpose")
    except ValueError:
        log.exception("the command has failed")
        raise


@client.event
async def on_ready() -> None:
    with open(os.environ["CALLS"], "a") as calls:
        calls.write(f"{os.getpid()} 0 ready 0 []\n")


client.run(os.environ["DISCORD_TOKEN"])
