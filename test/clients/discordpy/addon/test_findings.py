"""Which state of a program the add-on reports to the node."""

import os
import pathlib
import socket
import tempfile
import unittest

from test_addon import HERE, LIBRARY, WithNode, soon

# Lets a case end as a bot that logs in.
RUN_BOT = f"; import runpy; runpy.run_path({str(HERE / 'bot.py')!r})"


class Findings(WithNode):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = os.path.realpath(folder.name)

    async def run_code(self, code, **welcome):
        folder = tempfile.mkdtemp(dir=self.folder)
        pathlib.Path(folder, "a.json").write_text("{}")
        await self.launch("-c", f"import os, pathlib, socket, sqlite3, sys; os.chdir({folder!r}); {code}", **welcome)
        return folder

    async def check(self, kind, cases):
        """Each case has what is to be reported, with {} for the program's folder."""
        for code, what in cases.items():
            with self.subTest(code):
                folder = await self.run_code(code)
                self.assertEqual(await soon(self.exit), 0)
                self.assertEqual(self.node.findings, [(kind, what.format(folder))] if what else [])
                self.assertEqual(self.node.hazards, [])

    async def test_state_files(self):
        await self.check("state_file", {
            "open('out.txt', 'w'); open('out.txt', 'a'); open('a.json'); os.listdir(); open('b', 'a')": None,
            "os.path.exists('bot.pid'); open('bot.pid', 'w'); socket.socket(socket.AF_UNIX).bind('api')": None,
            f"import {LIBRARY}": None,
            "open('a.json'); open('a.json', 'w'); os.path.exists('b'); open('b', 'w')": "{}/a.json",
            "open('a.json', 'r+')": "{}/a.json",
            "open('a.json'); open('tmp', 'w'); os.replace('tmp', 'a.json')": "{}/a.json",
            "p = pathlib.Path('new.json'); p.exists() or p.write_text('{}')": "{}/new.json",
            "open('a.json'); os.remove('a.json')": "{}/a.json",
            "os.symlink('a.json', 'link'); open('link'); open('a.json', 'w')": "{}/a.json",
            "os.listdir(); open('guild', 'w')": "{}/guild",
        })

    async def test_each_state_file_outside_of_the_folder_is_reported_once(self):
        with tempfile.TemporaryDirectory(dir="/var/tmp") as outside:
            await self.run_code("; ".join([
                "open('a.json', 'r+')", "sqlite3.connect('a.db')", f"os.chdir({outside!r})",
                "os.path.exists('b')", "open('b', 'w')", "open('b', 'w')", "open('c', 'w')",
                "sqlite3.connect('d.db').close()", "sqlite3.connect('file:c?mode=ro', uri=True)",
            ]))
            self.assertEqual(await soon(self.exit), 0)
            self.assertEqual(self.node.outside, [os.path.realpath(f"{outside}/{name}") for name in ("b", "d.db")])

    async def test_databases(self):
        server = socket.create_server(("127.0.0.1", 0))
        self.addCleanup(server.close)
        address = server.getsockname()
        await self.check("database", {
            "sqlite3.connect(':memory:'); sqlite3.connect('file:a?mode=memory', uri=True)": None,
            "sys.audit('socket.connect', socket.socket(), ('127.0.0.1', 443))": None,  # without a connection
            f"socket.socket(type=socket.SOCK_DGRAM).connect({address})": None,
            "sqlite3.connect('a.db'); sqlite3.connect('b.db')": "{}/a.db",
            "sqlite3.connect('file:a.db?key=secret', uri=True)": "{}/a.db",
            "sqlite3.connect('file:%5Bprod%5D%20a.db', uri=True)": "{}/[prod] a.db",
            f"socket.create_connection({address})": f"127.0.0.1:{address[1]}",
        })

    async def test_packages(self):
        await self.run_code("import shelve; sys.modules['psycopg2'] = os" + RUN_BOT, standby=True)
        await self.reports(op="ready", shards=[0], standby=True)
        self.assertEqual(self.node.findings, [("cache", "shelve"), ("database", "psycopg2")])

    async def test_a_process_that_serves_reports_no_database(self):
        for standby in (False, True):
            with self.subTest(standby=standby):
                await self.run_code("sys.argv.append('database')" + RUN_BOT, standby=standby)
                if standby:
                    await self.reports(op="ready", shards=[0], standby=True)
                    await self.node.dispatch("BOTNODE", {"active": True})
                await self.loads()
                await self.prints("ready")
                self.assertEqual(self.node.findings, [])


if __name__ == "__main__":
    unittest.main(buffer=True)
