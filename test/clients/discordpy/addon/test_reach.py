"""Which programs have the add-on, and where their requests go. ../../discordpy_addon_test.go runs this file."""

import asyncio
import base64
import importlib.util
import pathlib
import subprocess
import sys
import tempfile
import textwrap
import unittest

from node import KEY, Node
from test_addon import HERE, LIBRARY, environment, soon

OTHER, THIRD = (base64.b64encode(b"30000000000000000%d" % n).decode() + ".abcdef." + "x" * 38 for n in (1, 2))
START = f"""
from reach import *
simulate_discord()
KEY, OTHER, THIRD = {KEY!r}, {OTHER!r}, {THIRD!r}

async def login(token):
    import {LIBRARY} as discord
    client = discord.Client(intents=discord.Intents.default())
    try:
        await client.login(token)
        print(client.user.name)
    except RuntimeError as error:
        print(error)
    await client.close()
"""


class Reach(unittest.IsolatedAsyncioTestCase):
    async def run_program(self, code, **variables):
        """Returns a program's output, and the routes that the node got with the key."""
        asyncio.get_running_loop().set_debug(False)
        node = Node({})
        await node.start()
        self.addAsyncCleanup(node.stop)
        env = {**environment(node.url, HERE), "no_proxy": "*", **variables}
        program = await asyncio.create_subprocess_exec(
            sys.executable, "-u", "-Wignore", "-c", START + textwrap.dedent(code),
            env=env, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        self.addCleanup(lambda: program.returncode is None and program.kill())
        output = (await soon(program.communicate()))[0].decode()
        self.assertEqual(program.returncode, 0, output)
        return output, [node.requests.get_nowait()[0] for _ in range(node.requests.qsize())]

    def need(self, package):
        if not importlib.util.find_spec(package):
            self.skipTest(f"{package} isn't installed")

    async def test_a_nonce_that_the_library_makes_up_is_marked(self):
        output, _ = await self.run_program(f"""
            import {LIBRARY}.abc as abc
            print(abc.secrets.randbits(64) if hasattr(abc, "secrets") else "none")
        """)
        if output == "none\n":
            self.skipTest("this version makes up no nonces")
        self.assertRegex(output, r"^bn-_\d{1,20}$")

    async def test_http_clients_reach_the_node_without_the_library(self):
        for client in "urllib", "aiohttp", "requests", "httpx":
            with self.subTest(client):
                self.need(client)
                output, routes = await self.run_program(f"""
                    post = by_{client}
                    post(API + "/key", dict(authorization=KEY))
                    post(API + "/real", dict(Authorization="Bot " + KEY.replace("client", "secret")))
                    post(API + "/placeholder", dict(Authorization="Bot None"))
                    post(PLAIN_API + "/other", dict(Authorization="Bot " + OTHER))
                    post(PLAIN_API + "/user", dict(Authorization="Bearer x"))
                    post(PLAIN_API + "/webhooks/1/foreign", dict())
                    post("http://cdn.discordapp.com/a.png", dict(Authorization="Bot " + KEY))
                """)
                self.assertEqual(routes, ["/key", "/real", "/placeholder"])
                self.assertEqual(output, f"Bot {OTHER}\nBearer x\nnobody\nnobody\n")

    async def test_sync_webhooks_and_async_httpx_reach_the_node(self):
        self.need("requests")
        self.need("httpx")
        _, routes = await self.run_program(f"""
            import httpx, {LIBRARY} as discord
            async def main():
                client = discord.Client(intents=discord.Intents.default())
                await client.login(None)
                client._connection.application_id = 7  # the forks learn it from READY
                discord.SyncWebhook.partial(7, "token").send("text")
                await httpx.AsyncClient(timeout=60).post(API + "/async", json=[], headers=dict(Authorization=KEY))
            asyncio.run(main())
        """)
        self.assertEqual(routes, ["/webhooks/7/token", "/async"])

    async def test_a_second_bot_may_not_log_in(self):
        output, _ = await self.run_program("for token in OTHER, KEY, None: asyncio.run(login(token))")
        self.assertRegex(output, r"(?m)logs in with a token of bot 300000000000000001: .*\nbot\nbot$")
        self.assertNotIn(OTHER, output)

    async def test_a_simulator_plays_the_authors_bot_and_no_other(self):
        output, routes = await self.run_program("""
            by_urllib(API + "/commands", dict(Authorization="Bot " + OTHER))
            asyncio.run(login(OTHER))
            asyncio.run(login(THIRD))
            by_urllib("http://cdn.discordapp.com/a.png", dict(Authorization="Bot " + OTHER))
            try:
                by_urllib(PLAIN_API + "/third", dict(Authorization="Bot " + THIRD))
            except RuntimeError as error:
                print(error)
        """, BOTNODE_WORKER_SIMULATED="1")
        self.assertEqual(routes, ["/commands"])
        self.assertRegex(output, r"(?m)^bot\n.*logs in with a token.*\nnobody\n.*sends no request")

    async def test_a_launcher_with_a_sitecustomize_keeps_the_addon(self):
        with tempfile.TemporaryDirectory() as folder:
            pathlib.Path(folder, "sitecustomize.py").write_text("print('own')")
            output, _ = await self.run_program(f"""
                import os, subprocess, sys
                child = [sys.executable, "-c", "import sys; print('botnode_addon' in sys.modules)"]
                subprocess.run(child, env=dict(os.environ, PYTHONPATH={folder!r}))
                os.environ["PYTHONPATH"] = {folder!r} + os.pathsep + os.environ["PYTHONPATH"]
                os.execl(child[0], *child)
            """)
        self.assertEqual(output.split(), ["own", "True"] * 2)

    async def test_a_new_major_version_and_lacking_names_are_named(self):
        output, _ = await self.run_program(f"import {LIBRARY}.ext.commands")
        self.assertEqual(output, "")
        output, _ = await self.run_program(f"""
            import sys
            from botnode_addon.imports import after_import

            def change(module):
                del module.Client.wait_for
                sys.modules["{LIBRARY}"].__version__ = "9.0"

            after_import("{LIBRARY}.shard", change)
            import {LIBRARY}
        """)
        self.assertRegex(output, r"9.0 is untested.*\n.* lacks Client.wait_for, so ")


if __name__ == "__main__":
    unittest.main()
