"""When the add-on says that a program has loaded. starts.py has a function for each case."""

import importlib.util
import re
import sys
import unittest

from test_addon import HERE, LIBRARY, WithNode, soon

LOADING = (
    "ready_listener", "connect_listener", "guild_listener", "sharded_listener", "cog_listener",
    "installed_listener",
    "unawaited_silent_query", "unawaited_task_of_a_driver", "unawaited_executor", "awaited_executor", "timer", "cursor",
    "wait_until_ready", "first_run_of_a_loop", "before_loop", "slow_login",
    "sleep_then_load", "restore_with_requests", "restore_with_sleeps", "restore_with_long_sleeps",
    "restore_while_running", "long_load_beside_long_sleeps", "request_for_members",
    "restore_in_an_endless_loop", "polling", "polling_in_a_helper", "retry",
    "load_beside_a_status_loop", "event_that_the_start_sets", "voice_then_load",
)

# The bots that load nothing, by the most seconds that the first event may wait for them.
NOT_LOADING = {
    0: (
        "nothing", "slow_loop", "until_closed", "while_running", "timer_for_the_log", "cancelled_timer",
        "sleep_past_the_bound", "later_runs_of_a_loop", "loop_between_runs", "loop_at_a_time_of_day", "reminders",
        "wait_for", "view", "events_and_queues", "installed_listener_that_waits", "server", "monitor_of_a_driver",
        "queue_in_redis",
        *(["task_group"] if sys.version_info >= (3, 11) else []),
    ),
    # Pauses count for two seconds in all.
    4: ("fast_loop", "recursion", "chain_of_timers", *(["uvicorn"] if importlib.util.find_spec("uvicorn") else [])),
    # What may never end counts for five seconds.
    7: ("subscription", "change_stream", "server_in_an_executor", "service_of_a_library"),
}


class Loading(WithNode):
    async def launch_bots(self, load_timeout_ms=600000, **welcome):
        """By default the bound is longer than a test waits."""
        await self.launch(HERE / "starts.py", load_timeout_ms=load_timeout_ms, **welcome)

    def begin(self, case):
        self.bot.stdin.write(case.encode() + b"\n")

    async def first_event_sees(self, state, then="close"):
        await self.say(1, then)
        seen = await self.line()
        await self.reports(op="quit", event=1, events=[1])
        self.assertEqual(seen, state)

    async def run_cases(self, cases, state, limit=None):
        await self.launch_bots()
        for case in cases:
            print(case)  # shown if the test has failed
            self.begin(case)
            await self.loads([0, 1] if case.startswith("sharded") else [0])
            with self.subTest(case):
                await self.first_event_sees(state)
                waits = re.findall(r"events waited (\S+) s", self.stderr())  # less than a second isn't logged
                if limit is not None and waits:
                    self.assertLessEqual(float(waits[-1]), limit)
        self.assertNotRegex(self.stderr(), "botnode: (?!events waited)|Ignoring exception|never retrieved")

    async def test_events_wait_for_a_load(self):
        await self.run_cases(LOADING, "loaded")

    async def test_events_do_not_wait_for_what_goes_on_for_ever(self):
        for limit, cases in NOT_LOADING.items():
            await self.run_cases(cases, "not loaded", limit)
        self.assertIn("it hasn't finished, and the limit of 5 s", self.stderr())  # for the change stream

    async def test_the_log_says_what_events_have_waited_for(self):
        await self.run_cases(["sleep_then_load", "unawaited_silent_query"], "loaded")
        self.assertRegex(self.stderr(), r"for the program to load: a timer in starts.py:\d+ \(\S+ s\)")
        self.assertRegex(self.stderr(), r"for the program to load: driver in starts.py:\d+ \(\S+ s\)")
        self.assertNotIn("has ended the wait", self.stderr())

    async def test_the_log_says_that_sleeps_have_ended_the_wait(self):
        await self.run_cases(["fast_loop"], "not loaded")
        self.assertIn("it may not have finished, since the limit of 2 s", self.stderr())

    async def test_the_bound_ends_the_wait(self):
        await self.launch_bots(load_timeout_ms=1500)
        self.begin("endless_query")
        await self.reports(op="ready", shards=[0], busy=True)
        await self.reports(op="ready", shards=[0])
        await self.first_event_sees("not loaded")
        self.assertIn("the setting worker_load_timeout has ended the wait", self.stderr())

    async def test_the_first_event_ends_the_wait(self):
        await self.launch_bots()
        self.begin("endless_query")
        await self.reports(op="ready", shards=[0], busy=True)
        await self.say(1, "stay")
        await self.prints("not loaded")
        while (await soon(self.node.messages.get()))["op"] != "ready":
            pass

    async def test_a_standby_loads_when_it_is_active(self):
        cases = {"ready_listener": "loaded", "first_run_of_a_loop": "loaded", "nothing": "not loaded"}
        for case, state in cases.items():
            with self.subTest(case):
                await self.launch_bots(standby=True)
                self.begin(case)
                await self.reports(op="ready", shards=[0], standby=True)
                await self.node.dispatch("BOTNODE", {"active": True})
                await self.loads()
                await self.first_event_sees(state)

    @unittest.skipUnless(LIBRARY == "discord", "the second login is written for discord.py")
    async def test_a_second_login_loads_again(self):
        await self.launch_bots()
        self.begin("ready_listener")
        for then in ("again", "close"):
            await self.loads()
            await self.first_event_sees("loaded", then)

    @unittest.skipUnless(LIBRARY == "discord", "the forks keep their commands where they aren't seen")
    async def test_a_client_without_listeners_is_not_even_busy(self):
        await self.launch(HERE / "script.py")
        self.assertEqual((await soon(self.node.messages.get()))["op"], "quit")


if __name__ == "__main__":
    unittest.main(buffer=True)
