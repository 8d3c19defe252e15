"""Logs in and syncs a command tree, and then listens until the file that its argument names exists."""

import asyncio
import os
import sys

import discord

intents = discord.Intents.default()
intents.members = True
client = discord.Client(intents=intents, guild_ready_timeout=0.1)
tree = discord.app_commands.CommandTree(client)


@tree.command(description="From a script")
async def synced(interaction: discord.Interaction) -> None:
    await interaction.response.send_message("synced")


@client.event
async def on_message(message: discord.Message) -> None:
    print("got an event", flush=True)


@client.event
async def on_ready() -> None:
    members = await client.guilds[0].query_members(query="a")
    print(f"synced {len(await tree.sync())}, and asked for members: {type(members).__name__}", flush=True)
    while not os.path.exists(sys.argv[1]):
        await asyncio.sleep(0.05)
    await client.close()


client.run(os.environ["DISCORD_TOKEN"], log_handler=None)
