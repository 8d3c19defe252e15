// The servers reach no registry from which to install a driver for SQLite, so Python's does the work.
const { execFileSync } = require('node:child_process');

const storage = 'database.sqlite';
const count = `
import sqlite3, sys
with sqlite3.connect(sys.argv[1]) as db:
    db.execute("CREATE TABLE IF NOT EXISTS calls (event UNIQUE)")
    db.execute("INSERT OR IGNORE INTO calls VALUES (?)", (sys.argv[2],))
    print(db.execute("SELECT max(rowid) FROM calls").fetchone()[0], end="")
`;

module.exports = {
  name: 'count',
  /** @param {import('discord.js').Message} message */
  async execute(message) {
    // The listener runs again if its machine is lost just after the answer, so each message counts only once.
    const n = execFileSync('/usr/bin/python3', ['-I', '-c', count, storage, message.id]);
    await message.reply(`${require('../config.json').greeting} ${n}`);
  },
};
