"""A bot with a SQLite database of each kind. `python3 bot.py plain` makes the same writes without Discord."""

import os
import pathlib
import signal
import sqlite3
import sys

databases: dict[str, sqlite3.Connection] = {}


def write() -> None:
    """Adds a row to each database of names.txt, and keeps the database open."""
    for name in pathlib.Path("names.txt").read_text(encoding="ascii").split():
        if name not in databases:
            pathlib.Path(name).parent.mkdir(exist_ok=True)
            databases[name] = sqlite3.connect(name)
            databases[name].execute("PRAGMA journal_mode=" + ("delete" if "delete" in name else "wal"))
            databases[name].execute("CREATE TABLE IF NOT EXISTS calls (event UNIQUE)")
        db = databases[name]
        with db:
            db.execute("INSERT INTO calls VALUES (NULL)")
        if "spill" in name:
            spill(db)


def spill(db: sqlite3.Connection) -> None:
    """Begins a transaction that outgrows the cache, so that the database is right only together with its journal."""
    db.execute("PRAGMA cache_size=1")
    db.execute("DELETE FROM calls")
    db.execute("CREATE TABLE filler AS SELECT zeroblob(1000000)")


if sys.argv[1:] == ["plain"]:
    write()
    print("written", flush=True)
    signal.pause()
else:
    import discord

    intents = discord.Intents.default()
    intents.message_content = True
    client = discord.Client(intents=intents)

    @client.event
    async def on_message(message: discord.Message) -> None:
        if message.content == "!write":
            write()
            await message.reply("written")

    client.run(os.environ["DISCORD_TOKEN"])
