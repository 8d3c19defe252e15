"""Runs queues.py: when an event with a task of the program's own is finished, and when a program counts as keyed."""

import unittest

from node import interaction
from test_addon import HERE, WithNode


class WithQueues(WithNode):
    async def asyncSetUp(self):
        await self.launch(HERE / "queues.py")
        await self.loads()
        await self.prints("ready")
        self.probes = 100

    async def runs(self, pos, text):
        await self.say(pos, text)
        await self.finishes(pos)

    async def no_other_event_finishes(self):
        """Two more events are reported alone. The second begins when any task of the earlier events has had a turn."""
        for _ in range(2):
            self.probes += 1
            await self.runs(self.probes, "probe")


class Queues(WithQueues):
    async def serves_after_its_event(self, task, feed):
        await self.runs(1, task)
        await self.runs(2, feed)
        await self.prints("served item")
        await self.no_other_event_finishes()

    async def test_a_task_that_waits_for_a_queue_leaves_its_event(self):
        await self.serves_after_its_event("queue", "put")

    async def test_a_task_that_waits_for_a_queue_with_a_timeout_leaves_its_event(self):
        await self.serves_after_its_event("queue with timeout", "put")

    async def test_a_task_that_waits_for_a_flag_leaves_its_event(self):
        await self.serves_after_its_event("event", "set")

    async def stays_open_until(self, text):
        await self.no_other_event_finishes()
        await self.say(2, text)
        await self.finishes(1, 2)

    async def test_a_task_keeps_its_event_open_until_it_waits_for_the_queue(self):
        await self.say(1, "work first")
        await self.stays_open_until("open gate")

    async def test_a_task_that_finds_an_item_keeps_its_event_open(self):
        await self.say(1, "ready item")
        await self.stays_open_until("open gate")

    async def test_a_listener_that_waits_for_a_queue_keeps_its_event_open(self):
        await self.say(1, "listener waits")
        await self.stays_open_until("put")
        await self.prints("served item")

    async def test_a_task_of_the_library_that_waits_for_a_queue_keeps_its_event_open(self):
        click = interaction(3, {"custom_id": "press", "component_type": 2})
        await self.node.event("run", 1, "INTERACTION_CREATE", click)
        await self.stays_open_until("put")
        await self.prints("served item")


class Keys(WithQueues):
    async def test_the_node_is_told_once_that_the_program_asks_for_keys(self):
        await self.runs(1, "probe")
        self.assertEqual(self.node.keyed, 0)  # on_ready has asked, but outside of any event
        await self.runs(2, "key")
        await self.runs(3, "key")
        await self.prints("key key-2", "key key-3")
        self.assertEqual(self.node.keyed, 1)

    async def test_a_list_of_the_clients_members_is_no_use_of_keys(self):
        await self.runs(1, "members")
        await self.prints("members key-1")
        self.assertEqual(self.node.keyed, 0)


if __name__ == "__main__":
    unittest.main(buffer=True)
