"""A bot that fails in three ways."""

import os

import discord

client = discord.Client(intents=discord.Intents(guilds=True, guild_messages=True, message_content=True))


@client.event
async def on_message(message: discord.Message) -> None:
    if message.content == "long":
        await message.channel.send("x" * 2001)
    elif message.content == "crash":
        raise SystemExit("the database is gone")
    else:
        int(message.content)


client.run(os.environ["DISCORD_TOKEN"])
