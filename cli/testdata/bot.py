"""A bot for the tests of start, run and dev."""

import asyncio
import os
import sys

import discord

if "botnode_addon" not in sys.modules:
    sys.exit("without its add-on this would connect to the real Discord")

intents = discord.Intents(guilds=True, guild_messages=True, message_content=True)
client = discord.Client(intents=intents)
tree = discord.app_commands.CommandTree(client)


@tree.command(description="Greets")
async def hello(interaction):
    await interaction.response.send_message("hi")


@tree.command(description="Shows an embed, and edits it")
async def rank(interaction, user: discord.Member):
    await interaction.response.send_message("counting")
    embed = discord.Embed(title="Rank").add_field(name="xp", value=7)
    await interaction.edit_original_response(content="done", embed=embed)


@client.event
async def on_message_edit(before, after):
    if not after.author.bot:
        await after.channel.send(f"was {before.content}, is {after.content}")


@client.event
async def on_message_delete(message):
    await message.channel.send(f"gone: {message.content}")


@client.event
async def setup_hook():
    await tree.sync()


@client.event
async def on_message(message):
    if message.content == "!ping":
        await message.channel.send("pong")
    elif message.content == "!slow":
        print("slow has begun")
        await asyncio.sleep(0.5)
        await message.channel.send("slow is done")
    elif message.content == "!throw":
        raise ValueError("as ordered")


client.run(os.environ["DISCORD_TOKEN"], log_level=30)
