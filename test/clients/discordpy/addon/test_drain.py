"""What the add-on says of a listener's menus, waits and timers when a deploy comes. backlog.py has the cases."""

import unittest

from node import interaction
from test_addon import soon
from test_pace import WithBacklog


class Drain(WithBacklog):
    async def state_of(self, pos):
        """Returns how many uses have been reported, and whether an event works."""
        await self.finish("nothing")
        return self.node.uses.qsize(), self.node.works[pos]

    async def ends(self, pos):
        await self.send("release")
        while pos not in (await soon(self.node.messages.get()))["events"]:
            pass

    async def test_a_view_is_a_menu_only_if_it_outlasts_its_listener(self):
        for case, uses in (("work_with_stop_button", 0), ("work_and_leave_a_view", 1)):
            with self.subTest(case):
                await self.finish("reset")
                pos = await self.send(case)
                await self.prints("shown")
                self.assertEqual(await self.state_of(pos), (0, True))
                await self.ends(pos)
                self.assertEqual(self.node.uses.qsize(), uses)

    async def test_a_listener_waits_for_its_user_until_it_has_the_answer(self):
        pos = await self.send("ask_and_work")
        self.assertEqual(await self.state_of(pos), (1, False))
        await self.send("answer")
        await self.prints("answered")
        self.assertTrue((await self.state_of(pos))[1])

    async def test_a_wait_in_an_autocompletion_is_no_use(self):
        for _ in range(2):
            self.pos += 1
            typing = interaction(4, {"id": "1", "name": "search", "type": 1, "options": []})
            await self.node.event("run", self.pos, "INTERACTION_CREATE", typing)
            self.assertEqual(await self.state_of(self.pos), (0, False))

    async def due_in(self):
        while not self.node.timers.empty():
            self.node.timers.get_nowait()
        await soon(self.node.timers.get())  # it may have been on its way
        return await soon(self.node.timers.get())

    async def test_the_short_timers_of_finished_events_are_reported(self):
        await self.finish("timers_that_do_not_count")
        await self.send("sleep_in_listener")
        self.node.send("drain")
        self.assertEqual(await self.due_in(), 0)
        for case in ("close_with_callback", "close_with_coroutine", "close_when_finished"):
            with self.subTest(case):
                await self.finish(case)
                self.assertTrue(0 < await self.due_in() <= 10_000)
                await self.finish("cancel_closing")
                self.assertEqual(await self.due_in(), 0)

    async def test_a_timer_is_reported_until_its_work_has_ended(self):
        await self.finish("close_slowly")
        await self.prints("closing")
        self.node.send("drain")
        self.assertEqual(await self.due_in(), 1)
        await self.finish("cancel_closing")
        self.assertEqual(await self.due_in(), 0)


if __name__ == "__main__":
    unittest.main(buffer=True)
