"""Makes and changes the data of a bot that has been in use for long: a database, and a JSON file for each user."""

import json
import os
import pathlib
import sqlite3
import sys

ROWS_PER_MIB = 1024


def fill(db: sqlite3.Connection, journal: str, mib: int, users: int) -> None:
    db.execute(f"PRAGMA journal_mode={journal}")
    db.execute("CREATE TABLE entries (id INTEGER PRIMARY KEY, entry)")
    for _ in range(mib):
        with db:
            db.executemany("INSERT INTO entries (entry) VALUES (?)", [(os.urandom(1000),) for _ in range(ROWS_PER_MIB)])
    folder = pathlib.Path("data/users")
    folder.mkdir()
    for user in range(users):
        (folder / f"{user}.json").write_text(json.dumps({"id": user}, separators=(",", ":")))


def delete(db: sqlite3.Connection, remainder: int, then: str = "") -> None:
    """Deletes a tenth of the rows, all over the database."""
    db.executescript(f"DELETE FROM entries WHERE id % 10 = {remainder}; {then}")
    os._exit(0)  # a close would remove the WAL, which a running bot keeps


def count(db: sqlite3.Connection) -> None:
    verdict = db.execute("PRAGMA integrity_check").fetchone()[0]
    rows = db.execute("SELECT count(*) FROM entries").fetchone()[0]
    print(verdict, rows, len(os.listdir("data/users")))


connection = sqlite3.connect("data/bot.db")
if sys.argv[1] == "fill":
    fill(connection, sys.argv[2], int(sys.argv[3]), int(sys.argv[4]))
elif sys.argv[1] == "delete":
    delete(connection, int(sys.argv[2]))
elif sys.argv[1] == "vacuum":
    delete(connection, int(sys.argv[2]), then="VACUUM")
else:
    count(connection)
connection.close()
