"""Runs each line of its input as a statement on a database, and answers with a line: empty, or the error."""

import sqlite3
import sys


def main(path: str) -> None:
    db = sqlite3.connect(path, isolation_level=None)
    for line in sys.stdin:
        try:
            db.execute(line).fetchall()
            print()
        except sqlite3.Error as error:
            print(error)


main(sys.argv[1])
