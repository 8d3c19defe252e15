// The servers reach no registry from which to install a driver for SQLite, so Python's does the work.
const { execFileSync } = require('node:child_process');

const storage = 'database.sqlite';
const count = `
import sqlite3, sys
with sqlite3.connect(sys.argv[1]) as db:
    db.execute("CREATE TABLE IF NOT EXISTS calls (n)")
    print(db.execute("INSERT INTO calls VALUES (1)").lastrowid, end="")
`;

module.exports = {
  name: 'count',
  /** @param {import('discord.js').Message} message */
  async execute(message) {
    const n = execFileSync('/usr/bin/python3', ['-I', '-c', count, storage]);
    await message.reply(`${require('../config.json').greeting} ${n}`);
  },
};
