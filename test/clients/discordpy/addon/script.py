"""A script of test_loading.py that logs in, does something, and logs out."""

import asyncio

import discord

client = discord.Client(intents=discord.Intents.default())


@client.event
async def on_ready():
    await asyncio.sleep(0.3)
    await client.close()


client.run("token")
