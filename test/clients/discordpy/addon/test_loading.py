"""When the add-on says that a program has loaded. starts.py has a function for each case."""

import importlib.util
import sys
import unittest

from test_addon import HERE, LIBRARY, WithNode, soon

LOADING = (
    "ready_listener", "connect_listener", "guild_listener", "sharded_listener", "cog_listener",
    "installed_listener",
    "unawaited_silent_query", "unawaited_task_of_a_driver", "unawaited_executor", "awaited_executor", "timer", "cursor",
    "wait_until_ready", "first_run_of_a_loop", "before_loop", "polling_before_loop",
    "sleep_then_load", "restore_with_requests", "restore_with_sleeps", "restore_with_long_sleeps",
    "restore_in_an_endless_loop", "polling", "polling_in_a_helper", "retry",
    "load_beside_a_status_loop", "event_that_the_start_sets", "voice_then_load",
)

NOT_LOADING = (
    "nothing", "fast_loop", "slow_loop", "loops_that_are_never_all_asleep", "until_closed", "while_running",
    "statuses_in_turn", "cycle", "recursion", "loop_without_source", "chain_of_timers", "sleep_past_the_bound",
    "later_runs_of_a_loop", "loop_between_runs", "loop_at_a_time_of_day", "reminders",
    "wait_for", "view", "events_and_queues", "subscription", "installed_listener_that_waits",
    "server", "server_in_an_executor", "monitor_of_a_driver", "service_of_a_library",
    *(["task_group"] if sys.version_info >= (3, 11) else []),
    *(["uvicorn"] if importlib.util.find_spec("uvicorn") else []),
)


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

    async def run_cases(self, cases, state):
        await self.launch_bots()
        for case in cases:
            print(case)  # shown if the test has failed
            self.begin(case)
            await self.loads([0, 1] if case.startswith("sharded") else [0])
            with self.subTest(case):
                await self.first_event_sees(state)
        self.assertNotRegex(self.stderr(), "botnode: |Ignoring exception|never retrieved")

    async def test_events_wait_for_a_load(self):
        await self.run_cases(LOADING, "loaded")

    async def test_events_do_not_wait_for_what_goes_on_for_ever(self):
        await self.run_cases(NOT_LOADING, "not loaded")

    async def test_the_bound_ends_the_wait(self):
        await self.launch_bots(load_timeout_ms=1000)
        self.begin("endless_query")
        await self.reports(op="ready", shards=[0], busy=True)
        await self.reports(op="ready", shards=[0])
        await self.first_event_sees("not loaded")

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
