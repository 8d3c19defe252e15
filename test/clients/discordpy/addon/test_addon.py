"""Runs bot.py with the add-on against node.py. ../../discordpy_addon_test.go runs this file."""

import asyncio
import os
import pathlib
import signal
import socket
import subprocess
import sys
import tempfile
import unittest

from node import GUILD, KEY, Node, guild, interaction, member, message, user

HERE = pathlib.Path(__file__).resolve().parent
ADDON = HERE.parents[3] / "worker" / "addon" / "discordpy"
LIBRARY = os.environ.get("LIBRARY", "discord")
SEND = "/channels/20/messages"


def environment(url, *folders):
    path = os.pathsep.join(map(str, [ADDON, *folders, *filter(None, [os.environ.get("PYTHONPATH")])]))
    return {**os.environ, "PYTHONPATH": path, "BOTNODE_WORKER_URL": url, "BOTNODE_WORKER_KEY": KEY}


def soon(awaitable):
    return asyncio.wait_for(awaitable, 60)


class WithNode(unittest.IsolatedAsyncioTestCase):
    async def launch(self, *arguments, **welcome):
        asyncio.get_running_loop().set_debug(False)
        self.node = Node({"timeout_ms": 600000, **welcome})
        await self.node.start()
        self.addAsyncCleanup(self.node.stop)
        self.errors = tempfile.TemporaryFile("w+")
        self.addCleanup(self.errors.close)
        self.bot = await asyncio.create_subprocess_exec(
            sys.executable, *arguments, env=environment(self.node.url),
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=self.errors)
        self.addAsyncCleanup(self.end_bot, self.bot, self.errors)
        self.exit = asyncio.create_task(self.bot.wait())
        self.exit.add_done_callback(lambda _: self.node.messages.put_nowait({"op": "the process has ended"}))

    async def end_bot(self, bot, errors):
        if bot.returncode is None:
            bot.kill()
        await bot.communicate()
        errors.seek(0)
        print(errors.read(), end="")  # shown if the test has failed

    def stderr(self):
        self.errors.seek(0)
        return self.errors.read()

    async def start(self, *ways, shards=[0], **welcome):
        await self.launch(HERE / "bot.py", *ways, **welcome)
        if welcome.get("standby"):
            await self.reports(op="ready", shards=shards, standby=True)
        else:
            await self.loads(shards)
            await self.prints("ready")

    async def loads(self, shards=[0]):
        """Waits for the ready that lets events in."""
        report = await soon(self.node.messages.get())
        if report == {"op": "ready", "shards": shards, "busy": True}:
            report = await soon(self.node.messages.get())
        self.assertEqual(report, {"op": "ready", "shards": shards})

    async def prints(self, *lines):
        self.assertEqual([await self.line() for _ in lines], list(lines))

    async def line(self):
        return (await soon(self.bot.stdout.readline())).decode().rstrip()

    async def reports(self, op="done", **fields):
        self.assertEqual(await soon(self.node.messages.get()), {"op": op, **fields})

    async def finishes(self, *positions):
        done = []
        while len(done) < len(positions):
            done += (await soon(self.node.messages.get()))["events"]
        self.assertCountEqual(done, positions)

    async def requests(self, route, event):
        self.assertEqual(await soon(self.node.requests.get()), (route, event))

    async def say(self, pos, text, mode="run"):
        await self.node.event(mode, pos, "MESSAGE_CREATE", message(pos, text))

    async def nothing_else_happens(self, pos):
        """Shows by one more event that nothing was printed or reported before it."""
        await self.say(pos, "probe")
        await self.prints(f"message probe key-{pos}")
        await self.finishes(pos)


class Worker(WithNode):
    async def test_a_guild_that_is_sent_again_loses_its_deleted_channels(self):
        await self.launch(HERE / "evaluator.py")
        await self.prints("ready")
        deleted = {**guild(GUILD)["channels"][0], "id": "21", "guild_id": GUILD}
        await self.node.event("mute", 1, "CHANNEL_CREATE", deleted)
        await self.node.event("mute", 2, "GUILD_CREATE", guild(GUILD))
        await self.say(3, "print([channel.id for channel in client.get_all_channels()], flush=True)")
        await self.prints("[20]")

    async def test_an_event_is_open_until_its_tasks_have_ended(self):
        await self.start()
        self.assertEqual(self.node.tokens, [KEY])
        self.assertRegex(self.node.hello["library"], r"^\S+ \d+\.\d+")
        self.assertEqual(self.node.hello["max_messages"], 1000)
        self.node.answering.clear()
        await self.say(1, "!ping")
        await self.requests(SEND, "1")
        await self.nothing_else_happens(2)
        self.node.answering.set()
        await self.finishes(1)

        await self.say(3, "!view")  # neither a view's timeout nor a loop keeps it open
        await self.prints("loop")
        await self.requests(SEND, "3")
        await self.finishes(3)
        await self.node.event("hold", 4, "INTERACTION_CREATE", interaction(3, {
            "custom_id": "press", "component_type": 2}))
        await self.nothing_else_happens(5)
        self.assertTrue(self.node.requests.empty())
        await self.node.dispatch("BOTNODE", {"run": [4]})
        await self.requests("/interactions/30/token/callback", "4")
        await self.requests("/webhooks/7/token", "4")
        await self.finishes(4)

        await self.node.event("run", 6, "UNKNOWN", {})
        await self.prints('frame {"op": 0, "s": 1, "t": "UNKNOWN", "d": {}}')
        await self.finishes(6)
        await self.say(7, "!foreign")
        await self.prints("lookup discord.com", "lookup discord.com")
        await self.finishes(7)

    async def test_failures_and_timeouts_are_counted(self):
        await self.start(timeout_ms=500)
        self.node.answering.clear()
        await self.say(8, "!ping")
        await self.say(9, "!ping")  # discord.py queues its answer behind the first
        await self.say(1, "!ask")
        await self.reports(events=[1], timed_out=1)
        self.assertEqual(self.node.final, {1})
        self.node.answering.set()
        await self.requests(SEND, "8")
        await self.requests(SEND, "9")
        await self.finishes(8, 9)
        await self.say(2, "yes")
        await self.requests(SEND, "1;late")
        await self.say(3, "!throw")
        await self.node.event("run", 4, "MESSAGE_CREATE", {})  # the parser fails
        await self.say(5, "!fail")
        events, late, failed, errors = [], 0, 0, {}
        while len(events) < 4 or late < 1 or failed < 3:
            done = await soon(self.node.messages.get())
            if done["op"] == "error":
                errors[done["event"]] = done["why"].partition(":")[0]
                continue
            events += done.get("events", [])
            late, failed = late + done.get("late", 0), failed + done.get("failed", 0)
        self.assertEqual((sorted(events), late, failed), ([2, 3, 4, 5], 1, 3))
        self.assertEqual(errors, {3: "ValueError", 4: "KeyError", 5: "ValueError"})

    async def test_a_standby_keeps_calls_with_their_arguments(self):
        await self.start("background", standby=True)
        await self.say(1, "old", "mute")
        await self.node.event("hold", 2, "MESSAGE_UPDATE", message(1, "new"))
        await self.node.event("hold", 3, "GUILD_MEMBER_UPDATE", member(nick="a"))
        await self.node.event("mute", 4, "GUILD_MEMBER_UPDATE", member(user("9", "berta"), nick="b"))
        await self.node.event("mute", 5, "MESSAGE_UPDATE", message(1, "newer"))
        await self.say(6, "dropped", "hold")
        await self.node.event("hold", 7, "GUILD_MEMBER_UPDATE", member(user("9", "berta"), nick="c"))
        await self.nothing_else_happens(8)
        await self.node.dispatch("BOTNODE", {"active": True, "drop": [6]})
        self.assertCountEqual([await self.line() for _ in range(3)], ["ready", "waited", "loop"])
        await self.loads()
        await self.node.dispatch("BOTNODE", {"run": [2, 3, 7]})
        await self.prints("edit old new", "member None a anna copy", "member b c berta cached")
        await self.finishes(2, 3, 7)

    async def test_events_that_come_at_once_show_their_own_objects(self):
        await self.start("sharded", shards=[0, 1])
        self.bot.send_signal(signal.SIGSTOP)
        for pos in range(1, 6):
            await self.node.event("run", pos, "GUILD_MEMBER_UPDATE", member(nick=str(pos)))
        self.bot.send_signal(signal.SIGCONT)
        await self.prints(*(f"member {pos - 1 or None} {pos} anna cached" for pos in range(1, 6)))

    async def test_a_join_that_waits_for_members_comes_before_the_leave(self):
        await self.start()
        joined = {**guild("5"), "member_count": 3, "unavailable": None}
        await self.node.event("hold", 1, "GUILD_CREATE", joined)
        await self.node.event("hold", 2, "GUILD_DELETE", {"id": "5"})
        await self.node.dispatch("BOTNODE", {"run": [1, 2]})
        await self.prints("joined key-1", "left key-2")
        await self.finishes(1, 2)

        await self.node.event("run", 3, "GUILD_CREATE", joined)
        await self.nothing_else_happens(4)
        await self.node.event("run", 5, "GUILD_DELETE", {"id": "5"})
        await self.prints("joined key-3", "left key-5")
        await self.finishes(3, 5)

        await self.node.event("run", 6, "GUILD_CREATE", {**joined, "id": "6"})
        while (request := await soon(self.node.member_requests.get()))["guild_id"] not in (6, "6"):
            pass
        await self.node.dispatch("GUILD_MEMBERS_CHUNK", {**request, "members": [], "chunk_index": 0, "chunk_count": 1})
        await self.prints("joined key-6")
        await self.finishes(6)

    async def leave(self, *ways):
        await self.start(*ways)
        self.bot.terminate()
        await self.reports(op="leave")
        await self.nothing_else_happens(1)
        self.node.send("left")

    async def test_sigterm_ends_a_program_after_left(self):
        await self.leave()
        self.assertIn(await soon(self.exit), (-signal.SIGINT, 0))

    async def test_sigterm_reaches_a_handler_after_left(self):
        await self.leave("handler")
        await self.prints("signal")

    async def test_sigterm_reaches_the_event_loop_after_left(self):
        await self.leave("loop-handler")
        await self.prints("signal")
        await self.nothing_else_happens(2)

    async def test_a_blocked_process_ends_with_its_link(self):
        await self.start()
        await self.say(1, "!block")
        await self.prints("blocked")
        self.node.link.close()
        self.assertEqual(await soon(self.exit), 1)
        self.assertIn("connection to the node closed", self.stderr())

    async def test_closing_finishes_the_events_that_have_begun(self):
        await self.start()
        self.node.answering.clear()
        await self.say(1, "!ping")
        await self.requests(SEND, "1")
        await self.say(2, "!close")
        await self.reports(op="quit", event=2, events=[1, 2])
        await self.reports(op="the process has ended")

    async def test_a_library_that_lacks_a_hook_is_only_redirected(self):
        lacking = f"import runpy, sys; sys.modules['{LIBRARY}.ext.tasks'] = None; import {LIBRARY}"
        restored = f"del sys.modules['{LIBRARY}.ext.tasks']; runpy.run_path({str(HERE / 'bot.py')!r})"
        await self.launch("-c", f"{lacking}; {restored}")
        await soon(self.node.identified.wait())
        await self.node.dispatch("MESSAGE_CREATE", message(1, "hello"))
        await self.prints("message hello None")
        self.assertEqual(self.node.hello["lacks"], "ext.tasks.Loop._loop")
        self.assertEqual(self.node.tokens, [KEY])
        self.assertIn("lacks ext.tasks.Loop._loop", self.stderr())
        self.assertTrue(self.node.messages.empty())


class Start(unittest.TestCase):
    def python(self, code, env):
        return subprocess.run([sys.executable, "-c", code], env=env, check=True, text=True,
                              stdout=subprocess.PIPE).stdout.split()

    def test_little_is_loaded_before_the_library(self):
        modules = "import sys; print(*sys.modules)"
        off, on = (set(self.python(modules, environment(url))) for url in ("", "http://127.0.0.1:1"))
        self.assertNotIn("botnode_addon", off)
        names = ("audit", "databases", "environment", "imports", "program", "reports", "statefiles")
        parts = {f"botnode_addon.{name}" for name in names}
        self.assertEqual(on - off - {"__future__"}, {"botnode_addon", *parts})

    def test_a_link_that_does_not_open_ends_the_process(self):
        code = (
            "import os; from botnode_addon import link; print(link.OPEN_TIMEOUT, flush=True); link.OPEN_TIMEOUT = 0.1; "
            "link.Link(os.environ['BOTNODE_WORKER_URL'], 'key', 'library', '').open()"
        )
        with socket.create_server(("127.0.0.1", 0)) as silent:
            env = environment("http://127.0.0.1:%d" % silent.getsockname()[1])
            ended = subprocess.run([sys.executable, "-c", code], env=env, text=True, capture_output=True, timeout=20)
        self.assertEqual((ended.returncode, ended.stdout), (1, "30.0\n"))
        self.assertIn("can't connect to the node", ended.stderr)

    def test_a_long_error_fits_a_line_of_the_link(self):
        code = """
import json
from botnode_addon.events import describe_error
def recurse(depth):
    if depth == 0:
        raise ValueError("x" * (2 << 20))
    recurse(depth - 1)
try:
    recurse(900)
except ValueError as error:
    print(len(json.dumps(describe_error(error))))
"""
        self.assertLess(int(self.python(code, environment(""))[0]), 10_000)

    def test_a_wrapper_that_a_handler_raises_again_names_the_commands_line(self):
        code = """
from types import SimpleNamespace
from discord.ext import commands
from botnode_addon.events import RUN, Tracker
def command():
    raise KeyError("sword")
try:
    try:
        command()
    except KeyError as error:
        raise commands.CommandInvokeError(error)
except commands.CommandError as wrapper:
    link = SimpleNamespace(send=lambda op, event, why, stack: print(why.split(":")[0], "in command" in stack))
    Tracker.fail(SimpleNamespace(count=len, _link=link), SimpleNamespace(mode=RUN, pos=1), wrapper)
"""
        self.assertEqual(self.python(code, environment("")), ["KeyError", "True"])

    def test_the_programs_sitecustomize_runs(self):
        with tempfile.TemporaryDirectory() as folder:
            pathlib.Path(folder, "sitecustomize.py").write_text("print('own'); name = 'imported'")
            code = "import sitecustomize, sys; print(sitecustomize.name, sys.path[1])"
            self.assertEqual(self.python(code, environment("http://127.0.0.1:1", folder)),
                             ["own", "imported", str(ADDON)])


if __name__ == "__main__":
    unittest.main(buffer=True)
