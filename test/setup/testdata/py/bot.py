"""A bot that has its settings in the environment, and counts in a SQLite file."""

import os
import sqlite3

import discord

intents = discord.Intents.default()
intents.message_content = True
client = discord.Client(intents=intents)
db = sqlite3.connect("data/bot.db")
db.execute("CREATE TABLE IF NOT EXISTS calls (event UNIQUE)")


@client.event
async def on_message(message: discord.Message) -> None:
    if message.content == "!count":
        # The listener runs again if its machine is lost just after the answer.
        with db:
            db.execute("INSERT OR IGNORE INTO calls VALUES (?)", (message.id,))
        (n,) = db.execute("SELECT max(rowid) FROM calls").fetchone()
        await message.reply(f"{os.environ['GREETING']} {n}")


client.run(os.environ["DISCORD_TOKEN"])
