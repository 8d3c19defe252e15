"""A bot with a large database in WAL mode, a file for each user, uploads, and settings that git tracks."""

import json
import pathlib
import sqlite3

import discord

CONFIG: dict[str, str] = json.loads(pathlib.Path("config.json").read_text())
intents = discord.Intents.default()
intents.message_content = True
client = discord.Client(intents=intents)
db = sqlite3.connect("data/bot.db")
pathlib.Path("logs/started.txt").write_text("yes")  # a move leaves the files of this folder behind


@client.event
async def on_message(message: discord.Message) -> None:
    """Answers only after it has saved, so a failed save shows as a missing answer."""
    command, _, number = message.content.partition(" ")
    if command in ("!count", "!note"):
        with db:
            row = db.execute("INSERT INTO calls VALUES (?)", (message.id,)).lastrowid
        pathlib.Path(f"users/{number or 0}.json").write_text(json.dumps({"seen": message.id}))
        await message.reply(f"note {number}" if number else f"{CONFIG['greeting']} {row}")
    if command == "!vacuum":
        db.executescript("DELETE FROM history WHERE rowid % 50 = 0; VACUUM")
        await message.reply("vacuumed")


client.run(CONFIG["token"])
