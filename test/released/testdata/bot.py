"""A worker that keeps notes in a JSON file and in a SQLite database. Whoever deploys it adds release.py."""

import asyncio
import json
import os
import pathlib
import sqlite3

import discord
from release import NAME

bot = discord.Client(intents=discord.Intents(guilds=True, guild_messages=True, message_content=True))
NEVER = asyncio.Event()  # global, since Python collects a task that waits for something that nothing refers to
JSON = pathlib.Path("notes.json")
DATABASE = "data/notes.db"


def notes_in_json():
    return json.loads(JSON.read_text()) if JSON.exists() else []


def notes_in_database():
    db = sqlite3.connect(DATABASE)
    verdict, = db.execute("PRAGMA integrity_check").fetchone()
    notes = [note for note, in db.execute("SELECT note FROM notes ORDER BY rowid")]
    db.close()
    return notes if verdict == "ok" else [verdict]


def save(note):
    """Changes nothing for a note that is saved already, since a listener may run again."""
    notes = notes_in_json()
    if note not in notes:
        JSON.write_text(json.dumps([*notes, note]))
    db = sqlite3.connect(DATABASE)
    with db:
        db.execute("CREATE TABLE IF NOT EXISTS notes (note TEXT UNIQUE, padding TEXT)")
        # The padding spreads the database over several of the blocks in which files are replicated.
        db.execute("INSERT OR IGNORE INTO notes VALUES (?, ?)", (note, note * 1000))
    db.close()


@bot.event
async def on_message(m):
    verb, _, rest = m.content.partition(" ")
    if verb == "!hang" and "HANG" in os.environ:
        await NEVER.wait()
    elif verb == "!note":
        save(rest)
        await m.reply(f"noted {rest}")
    elif verb == "!notes":
        await m.reply(f"release {NAME}; JSON: {', '.join(notes_in_json())}; SQLite: {', '.join(notes_in_database())}")


bot.run(os.environ["DISCORD_TOKEN"])
