"""Takes lingering.py through a deploy's pause, resume and linger."""

import asyncio
import importlib.util
import socket
import sys
import time
import unittest

from node import BOT, GUILD
from test_addon import HERE, LIBRARY, SEND, WithNode, soon

TICK = 0.05  # as in lingering.py


@unittest.skipUnless(LIBRARY == "discord", "the bot is written for discord.py")
class Linger(WithNode):
    async def start(self, *ways, **welcome):
        for package in {"apscheduler", "flask", "uvicorn"} & set(ways):
            if not importlib.util.find_spec(package):
                self.skipTest(f"no {package}")
        self.address = self.reserve_address()
        self.pos = 0
        await self.launch(HERE / "lingering.py", str(self.address[1]), *ways, **welcome)
        await self.loads()

    def reserve_address(self):
        """Returns an address at which the bot can listen, and that no other test gets while the bot's port is closed.

        Only Linux lets a server share its address with a socket that is bound but doesn't listen.
        """
        reservation = socket.socket()
        self.addCleanup(reservation.close)
        reservation.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        reservation.bind(("127.0.0.1", 0))
        address = reservation.getsockname()
        if sys.platform != "linux":
            reservation.close()
        return address

    def has_reported_one_hazard(self):
        self.assertEqual([sorted(hazard) for hazard in self.node.hazards], [["op", "process", "why"]])
        self.assertEqual(self.node.hazards[0]["process"], self.node.hello["process"])

    async def command(self, text):
        self.pos += 1
        await self.say(self.pos, text)

    async def next(self, op):
        while (report := await soon(self.node.messages.get()))["op"] != op:
            self.assertIn(report["op"], ("done", "open"))
        return report

    async def has_open(self, waits, timers):
        while await self.next("open") != {"op": "open", "waits": waits, "timers": timers}:
            pass

    async def pause(self):
        self.node.send("pause")
        await self.next("paused")

    async def ticks_after(self, periods):
        await self.command(f"!count {periods}")
        return int(await self.line())

    async def stands_still(self, periods=4):
        before = await self.ticks_after(1)
        self.assertEqual(await self.ticks_after(periods), before)
        return before

    async def ticks_past(self, number):
        while (ticks := await self.ticks_after(1)) <= number:
            pass
        return ticks

    async def get(self, path="/"):
        while True:
            try:
                reader, writer = await asyncio.open_connection(*self.address)
                break
            except ConnectionRefusedError:
                await asyncio.sleep(TICK)
        self.addCleanup(writer.close)
        writer.write(f"GET {path} HTTP/1.1\r\nHost: bot\r\n\r\n".encode())
        return reader

    async def serves(self):
        reader = await soon(self.get())
        self.assertRegex(await soon(reader.readuntil(b"\r\n\r\n")), b"^HTTP")
        return reader

    async def test_jobs_are_held(self):
        for way in ("cog", "sleeper", "gathered", "timer", "apscheduler"):
            with self.subTest(way):
                await self.start(way)
                await self.pause()
                self.has_reported_one_hazard()
                held = await self.stands_still(12)
                resumed = time.monotonic()
                self.node.send("resume")
                ticks = await soon(self.ticks_past(held + 1))
                self.assertLessEqual(ticks - held, (time.monotonic() - resumed) / TICK + 2)
                self.node.send("linger")
                await self.has_open(0, 0)
                await self.stands_still()
                await self.command("!release")
                await self.prints("released")
                self.assertNotIn("Traceback", self.stderr())

    async def test_a_job_is_reported_between_two_of_its_timers(self):
        await self.start("between_timers")
        self.has_reported_one_hazard()

    async def test_a_process_pauses_beside_what_it_cannot_hold(self):
        await self.start("saver", "consumer")
        await self.command("!begin streams")
        await self.prints("consumed !begin streams")
        await self.serves()
        self.node.send("linger")
        await self.has_open(0, 0)
        socket.create_server(self.address).close()
        await self.say(100, "fed", "feed")
        await self.command("!release")
        await self.prints("consumed !release", "released")  # and after_loop hasn't run

    async def test_a_single_timer_after_the_pause_runs(self):
        await self.start()
        await self.pause()
        await self.command("!callback")
        await self.prints("called back")

    async def test_a_scheduler_runs_the_job_of_an_event(self):
        await self.start("apscheduler")
        await self.pause()
        await self.command("!schedule")
        await self.prints("scheduled")

    async def test_ports_are_passed_on(self):
        for way in ("aiohttp", "uvicorn", "streams", "http_server", "flask"):
            with self.subTest(way):
                await self.start(way)
                for _ in range(2):
                    await self.serves()
                    await self.pause()
                    socket.create_server(self.address).close()
                    self.node.send("resume")
                await self.serves()
                self.has_reported_one_hazard()
                self.assertNotIn("Traceback", self.stderr())

    async def test_requests_finish_and_their_connections_end(self):
        for way in ("aiohttp", "uvicorn"):
            with self.subTest(way):
                await self.start(way)
                idle = await self.serves()
                busy = await self.get("/slow")
                await self.prints("request")
                await self.pause()
                self.assertEqual(await soon(idle.read()), b"")
                await self.command("!release")
                self.assertIn(b"200 OK", await soon(busy.read()))

    async def test_a_port_opens_only_at_resume_and_when_it_is_free(self):
        await self.start()
        await self.pause()
        with socket.create_server(self.address):
            await self.command("!begin streams")
            await self.ticks_after(2)
        self.node.send("resume")
        await self.serves()
        await self.pause()
        with socket.create_server(self.address):
            self.node.send("resume")
            await self.pause()
            self.assertIn("can't reopen port", self.stderr())
            self.node.send("resume")
            await self.ticks_after(2)
        await self.serves()

    async def test_conversations_are_counted_and_fed(self):
        await self.start("cog")
        for text in ("!ask", "!reload", "!menus", "!collect"):
            await self.command(text)
        await self.finishes(2, 3, 4)
        for _ in range(2):
            await self.requests(SEND, "3")
        self.node.send("linger")
        await self.reports(op="open", waits=3, timers=0)
        await self.say(100, "yes", "mute")
        await self.say(101, "no", "feed")
        await self.requests(SEND, None)
        await self.has_open(2, 1)
        await self.say(102, "yes", "feed")
        await self.prints("answer yes")
        await self.reports(op="open", waits=1, timers=1)
        await self.reports(events=[1])
        await self.command("yes")
        await self.prints("standing yes")
        held = await self.stands_still()
        await self.command("!remind")
        await self.has_open(1, 3)
        await soon(self.ticks_past(held + 2))

    async def test_only_an_event_that_runs_reaches_a_voice_client(self):
        await self.start()
        await self.command("!join")
        await self.finishes(1)
        for mode in ("mute", "hold", "feed", "run"):
            data = {"guild_id": GUILD, "channel_id": None, "user_id": BOT["id"], "session_id": mode}
            await self.node.event(mode, 2, "VOICE_STATE_UPDATE", data)
            await self.node.event(mode, 3, "VOICE_SERVER_UPDATE", data)
        await self.prints("voice state run", "voice server run")
