"""Prints the entries in a folder of stores.js or stores.py as JSON, by file. Fails if a file is damaged."""

import json
import pathlib
import sqlite3
import sys


def entries(path: pathlib.Path) -> list[str]:
    if path.suffix == ".json":
        return json.loads(path.read_text())["entries"]
    db = sqlite3.connect(path)
    if (verdict := db.execute("PRAGMA integrity_check").fetchall()) != [("ok",)]:
        raise ValueError(verdict)
    return [entry for entry, in db.execute("SELECT entry FROM entries")]


found = {}
for store in pathlib.Path(sys.argv[1]).iterdir():
    try:
        if store.suffix in (".json", ".db"):
            found[store.name] = entries(store)
    except (ValueError, sqlite3.Error) as error:
        sys.exit(f"{store}, {store.stat().st_size} bytes: {error}")
print(json.dumps(found))
