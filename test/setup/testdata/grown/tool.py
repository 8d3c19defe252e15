"""Makes, migrates and describes the data of bot.py."""

import hashlib
import os
import pathlib
import sqlite3
import sys


def fill(db: sqlite3.Connection, mebibytes: int, users: int) -> None:
    """The bytes are random, so that no compression makes them fewer."""
    db.executescript("PRAGMA journal_mode=wal; CREATE TABLE calls (event UNIQUE); CREATE TABLE history (entry)")
    db.executemany("INSERT INTO history VALUES (?)", ((os.urandom(1000),) for _ in range(mebibytes * 1024)))
    for user in range(users):
        pathlib.Path(f"users/{user}.json").write_text(f'{{"bio": "{os.urandom(100).hex()}"}}')


def migrate(db: sqlite3.Connection) -> None:
    db.executescript("ALTER TABLE history ADD COLUMN level; UPDATE history SET level = 1")


def describe(db: sqlite3.Connection) -> None:
    digest = hashlib.sha256()
    for row in db.execute("SELECT * FROM history"):
        digest.update(row[0] + bytes(row[1:]))
    files = sorted(path for folder in ("users", "uploads") for path in pathlib.Path(folder).iterdir())
    for path in [*files, pathlib.Path("config.json")]:
        digest.update(bytes(path) + path.read_bytes())
    checks = db.execute("SELECT (SELECT count(*) FROM calls), * FROM pragma_integrity_check").fetchone()
    print("data:", len(files), digest.hexdigest(), *checks)


with sqlite3.connect("data/bot.db") as database:
    globals()[sys.argv[1]](database, *map(int, sys.argv[2:]))
database.close()
