"""When the add-on says that an event is idle, and that the bot is used. backlog.py has a function for each case."""

import unittest

from node import interaction
from test_addon import HERE, WithNode, soon


class WithBacklog(WithNode):
    async def asyncSetUp(self):
        self.pos = 0
        await self.launch(HERE / "backlog.py")
        await self.loads()

    async def send(self, case, paced=False, mode="run"):
        self.pos += 1
        if paced:
            await self.node.dispatch("BOTNODE", {"pace": [self.pos]})
        await self.say(self.pos, case, mode)
        return self.pos

    async def finish(self, case, paced=False):
        pos = await self.send(case, paced)
        while pos not in (await soon(self.node.messages.get()))["events"]:
            pass
        return pos


class Pace(WithBacklog):
    async def is_next_idle(self, pos):
        self.assertEqual(await soon(self.node.idle.get()), pos)

    async def no_other_is_idle(self):
        await self.is_next_idle(await self.finish("nothing", paced=True))

    async def test_an_event_is_idle_when_its_work_has_ended(self):
        for case in (
            "work", "task", "request", "executor", "task_after_executor", "callback", "short_timer",
            "work_beside_sleep", "work_before_awaiting_sleep", "work_after_sleep",
        ):
            with self.subTest(case):
                await self.finish("reset")
                self.node.answering.clear()
                pos = await self.send(case, paced=True)
                await self.no_other_is_idle()
                self.node.answering.set()
                await self.send("release")
                await self.is_next_idle(pos)
        await self.send("hooks")
        await self.prints("none")

    async def test_an_event_without_work_is_idle_at_once(self):
        await self.is_next_idle(await self.send("long_timer", paced=True))
        await self.node.dispatch("BOTNODE", {"pace": [100]})
        await self.node.event("run", 100, "UNKNOWN", {})
        await self.is_next_idle(100)

        held = await self.send("nothing", mode="hold")
        await self.node.dispatch("BOTNODE", {"pace": [held], "run": [held]})
        await self.is_next_idle(held)

    async def test_a_long_sleep_is_no_work(self):
        for case in ("long_sleep", "sleeping_task", "bare_sleep", "awaited_sleepers", "delete_after"):
            with self.subTest(case):
                await self.is_next_idle(await self.send(case, paced=True))

    async def test_a_task_that_a_request_or_a_race_leaves_behind_keeps_no_event_open(self):
        for case in ("limited_request", "race"):
            with self.subTest(case):
                await self.is_next_idle(await self.finish(case, paced=True))

    async def test_an_event_that_awaits_a_user_is_idle(self):
        for case in ("ask", "await_view"):
            with self.subTest(case):
                await self.is_next_idle(await self.send(case, paced=True))

    async def test_idle_is_not_sent_unasked_or_in_doubt(self):
        await self.finish("nothing")
        await self.finish("job", paced=True)
        await self.send("ask")
        await self.finish("nothing")
        await self.finish("answer", paced=True)
        await self.no_other_is_idle()


class Used(WithBacklog):
    async def test_conversations_are_reported(self):
        for case, uses in (
            ("nothing", 0), ("ask", 1), ("nothing", 0), ("answer", 1), ("view", 1), ("listener", 1), ("ask_twice", 1),
            ("ask_when_finished", 1), ("panel", 0),
        ):
            with self.subTest(case):
                await self.send(case)
                for _ in range(uses):
                    await soon(self.node.uses.get())
                await self.finish("pass_a_second")  # or the next report would be left out
                self.assertTrue(self.node.uses.empty())

    async def test_a_click_counts_unless_the_next_process_has_its_view(self):
        await self.finish("game")
        for name, uses in (("a", 0), ("unknown", 0), ("game", 1)):
            with self.subTest(name):
                self.pos += 1
                click = interaction(3, {"component_type": 2, "custom_id": name})
                await self.node.event("run", self.pos, "INTERACTION_CREATE", click)
                await self.finish("nothing")
                self.assertEqual(self.node.uses.qsize(), uses)

    async def test_the_start_is_no_conversation(self):
        await self.finish("nothing")
        self.assertTrue(self.node.uses.empty())


if __name__ == "__main__":
    unittest.main(buffer=True)
