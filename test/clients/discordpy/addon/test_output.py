"""What the add-on reports of a listener's output. ../../discordpy_addon_test.go runs this file."""

from test_addon import HERE, WithNode, soon

CAUGHT = ["KeyError: 'a'"]


class Output(WithNode):
    async def start_evaluator(self, **welcome: object) -> None:
        await self.launch("-u", HERE / "evaluator.py", **welcome)
        await self.loads()
        await self.prints("ready")

    async def run_code(self, pos: int, code: str) -> None:
        await self.say(pos, code)
        await self.reports(events=[pos])  # with no error before it, and no count of failures

    async def test_a_logged_error_is_reported_as_caught(self) -> None:
        await self.start_evaluator()
        for pos, (code, want) in enumerate([
            ("log.exception('failed in %s', 'here')", CAUGHT),
            ("log.info('x', exc_info=True)", CAUGHT),
            ("asyncio.to_thread(log.warning, 'x', exc_info=error)", CAUGHT),
            ("traceback.print_exc()", CAUGHT),
            ("log.error(traceback.format_exc())", CAUGHT),
            ("print(''.join(traceback.format_tb(error.__traceback__)))", CAUGHT),
            ("print(__import__('json').dumps(traceback.format_tb(error.__traceback__)))", CAUGHT),
            ("print(''.join(traceback.TracebackException.from_exception(error).format()))", CAUGHT),
            ("print('Traceback (most recent call last):\\n  File \"bot.py\", line 1, in x\\nKeyError: 1')", []),
            ("log.debug('x', exc_info=True)", []),
            ("log.error('x: %s', error)", []),
            ("log.error('x', exc_info=ValueError('never raised'))", []),
            ("logging.getLogger('asyncio').exception('x')", []),
        ], 1):
            await self.run_code(pos, code)
            self.assertEqual([m["why"] for m in self.node.caught if m["event"] == pos], want, code)
        outside = [(await soon(self.node.background.get()))["why"] for _ in range(2)]
        self.assertEqual(outside, ["OSError: at the start", *CAUGHT])
        stack = self.node.caught[0]["stack"]
        self.assertRegex(stack, r'^  File ".*evaluator.py", line \d+, in on_message\nthrow \w{64}\n$')
        self.assertIn("failed in here\nTraceback (most recent call last):\n", self.stderr())
        self.assertNotIn("botnode_addon", self.stderr())
        self.assertEqual((self.node.printed, self.node.final), ([], set()))

    async def test_errors_outside_of_events_are_bounded_and_the_programs_own(self) -> None:
        await self.start_evaluator()
        self.assertEqual((await soon(self.node.background.get()))["why"], "OSError: at the start")
        await self.run_code(1, "contextvars.Context().run(fail_in_a_library), contextvars.Context().run(fail, 1000)")
        for _ in range(200):
            self.assertEqual((await soon(self.node.background.get()))["why"], "ValueError: again")
        await self.run_code(2, "logging.getLogger('asyncio').exception('x')")
        rest = []
        while (why := (await soon(self.node.background.get()))["why"]) not in CAUGHT:
            rest.append(why)
        self.assertLess(len(rest), 400)  # each second of the loop makes room for 200 more

    async def test_a_finished_event_gets_only_one_more_error(self) -> None:
        await self.start_evaluator()
        await self.run_code(1, "setattr(client, 'finished', contextvars.copy_context())")
        await self.run_code(2, "client.finished.run(fail, 3)")
        outside = [(await soon(self.node.background.get()))["why"] for _ in range(3)]
        self.assertEqual(outside, ["OSError: at the start", "ValueError: again", "ValueError: again"])
        self.assertEqual([m["event"] for m in self.node.caught], [1])

    async def test_the_lines_that_a_listener_prints_are_copied(self) -> None:
        await self.start_evaluator(keeps_output=True)
        # The handler of the signal prints while the link is being written.
        interrupted = (
            "(link := sys.modules['botnode_addon.redirect'].open_link.__self__, link._lock.acquire(),"
            " signal.signal(signal.SIGUSR1, lambda *_: print('signal')), signal.raise_signal(signal.SIGUSR1),"
            " link._lock.release())"
        )
        for pos, (code, want) in enumerate([
            ("print('a', 'é'), log.warning('b\\nc'), print('rest', end='')", ["stdout a é", "stderr b\nc"]),
            ("print(), print('x' * 9000), print('after')", ["stdout ", "stdout dropped"]),
            (interrupted, ["stdout signal"]),
        ], 1):
            await self.run_code(pos, code)
            got = [f"{m['stream']} {m.get('text', 'dropped')}" for m in self.node.printed if m["event"] == pos]
            self.assertEqual(got, want, code)
        await self.prints("a é", "rest", "x" * 9000, "after", "signal")
