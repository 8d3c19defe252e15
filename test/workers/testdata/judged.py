"""A bot that catches its errors, and logs their tracebacks as text. The file "version" says what is wrong with it."""

import asyncio
import logging
import os
import pathlib
import traceback

import discord
from discord import app_commands

version = pathlib.Path("version").read_text()
log = logging.getLogger(__name__)
intents = discord.Intents.default()
intents.members = True
intents.message_content = True
client = discord.Client(intents=intents)
tree = app_commands.CommandTree(client)


@tree.command()
async def buy(use: discord.Interaction, item: str) -> None:
    try:
        if version == "throws":
            raise ValueError(f"there is no {item}")
        if version == "hangs":
            await asyncio.Event().wait()
        await use.response.send_message("bought")
    except ValueError as error:
        log.error("the command has failed:\n%s", "".join(traceback.format_tb(error.__traceback__)))
        await use.response.send_message("sorry")


@client.event
async def on_ready() -> None:
    with open(os.environ["CALLS"], "a") as calls:
        calls.write(f"{os.getpid()} 0 ready 0 []\n")


client.run(os.environ["DISCORD_TOKEN"], root_logger=True)
