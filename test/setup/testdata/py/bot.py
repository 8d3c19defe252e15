"""A bot that has its settings in the environment, and counts in a SQLite file."""

import os
import sqlite3

import discord

intents = discord.Intents.default()
intents.message_content = True
client = discord.Client(intents=intents)
db = sqlite3.connect("data/bot.db")
db.execute("CREATE TABLE IF NOT EXISTS calls (n)")


@client.event
async def on_message(message: discord.Message) -> None:
    if message.content == "!count":
        with db:
            n = db.execute("INSERT INTO calls VALUES (1)").lastrowid
        await message.reply(f"{os.environ['GREETING']} {n}")


client.run(os.environ["DISCORD_TOKEN"])
