"""An ordinary discord.py bot, which does what stores.js does."""

import asyncio
import json
import os
import secrets
import sqlite3
import time
from collections.abc import Callable

import discord


def database(path: str, mode: str) -> Callable[[str], object]:
    db = sqlite3.connect(path, isolation_level=None)
    db.execute(f"PRAGMA journal_mode = {mode}")
    db.execute("CREATE TABLE IF NOT EXISTS entries (entry TEXT UNIQUE)")
    return lambda entry: db.execute("INSERT OR IGNORE INTO entries VALUES (?)", [entry])


def document(path: str, suffix: str) -> Callable[[str], object]:
    state = {"entries": [], "padding": [secrets.token_hex(500) for _ in range(40)]}
    if os.path.exists(path):
        with open(path) as file:
            state = json.load(file)

    def save(entry: str) -> None:
        state["entries"].append(entry)
        text = json.dumps(state)
        with open(path + suffix, "w") as file:  # in pieces like json.dump, which is too slow for the long form
            file.writelines(text[i:i + 8192] for i in range(0, len(text), 8192))
        if suffix:
            os.replace(path + suffix, path)

    return save


stores = [
    database("data/delete.db", "delete"),
    database("data/wal.db", "wal"),
    document("data/in-place.json", ""),
    document("data/renamed.json", ".tmp"),
]
intents = discord.Intents(guilds=True, members=True, guild_messages=True, message_content=True)
bot = discord.Client(intents=intents, guild_ready_timeout=0.5)


def write(entry: str) -> None:
    for store in stores:
        store(entry)


@bot.event
async def on_ready() -> None:
    with open(os.environ["CALLS"], "a") as calls:
        calls.write(f"{os.getpid()} {time.time_ns() // 1000} ready 0 []\n")


@bot.event
async def on_message(message: discord.Message) -> None:
    verb, _, number = message.content.partition(" ")
    if verb != "!write":
        return
    await asyncio.sleep(0.15)
    receipt = f"write {number} by {os.getpid()} {secrets.token_hex(4)}"
    write(receipt)
    await message.channel.send(receipt)
    write(f"finished {number}")


bot.run(os.environ["DISCORD_TOKEN"])
