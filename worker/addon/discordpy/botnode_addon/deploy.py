"""Obeys the botnode node's orders during a deploy.

"drain" says that this process is about to be stopped: it keeps reporting when its events' timers are due.

The other orders come only if the new process starts while this one still runs.
"pause" comes before the new process starts: this one holds its periodic jobs and closes its ports, so that the two
don't collide. "resume" undoes that if the new process has failed. "linger" says that the new process has taken over:
this one stays paused, finishes its open conversations with users, and keeps reporting how many are left.
"""

from __future__ import annotations

import queue
import threading
import time
from typing import Any, Callable, Mapping

from . import jobs, pause, ports, schedulers, timers, waits
from .gateway import Gateway
from .link import Link

# How often the open conversations are counted, or a port is tried again, in seconds.
POLL = 0.25
# How long a pause waits for the runs of jobs that are under way, and how often it checks them, in seconds.
TICK_TIMEOUT = 1.0
TICK_POLL = 0.02
# How often a draining process reports its timers, in seconds.
TIMERS_POLL = 0.1


class Deploy:
    """Carries out the orders on a thread of its own, which starts at the first order.

    The link's thread can't do that, since it must not wait for an event loop, which the program may be blocking.
    """

    def __init__(self, link: Link, gateways: Mapping[Any, Gateway]) -> None:
        self._link = link
        self._gateways = gateways  # by client
        self._orders: queue.SimpleQueue[str] = queue.SimpleQueue()
        self._thread = threading.Thread(target=self._run, name="botnode deploy", daemon=True)
        self._open: dict[str, int] = {}  # the numbers that were last reported
        link.on_order = self._take

    def _take(self, order: str) -> None:
        if order == "drain":
            threading.Thread(target=self._report_timers, name="botnode drain", daemon=True).start()
            return
        self._orders.put(order)
        if self._thread.ident is None:
            self._thread.start()

    def _report_timers(self) -> None:
        while True:
            delays = [0]
            self._in_loop(lambda: delays.append(timers.due_in_ms()))
            self._link.send("timers", due_in_ms=max(delays))
            time.sleep(TIMERS_POLL)

    def _run(self) -> None:
        while True:
            # A port that couldn't be opened or closed is tried again, and a lingering process keeps counting.
            needs_polling = not ports.update() or pause.state == pause.LINGER
            try:
                self._obey(self._orders.get(timeout=POLL if needs_polling else None))
            except queue.Empty:
                pass
            if pause.state == pause.LINGER:
                self._in_loop(self._report_open)

    def _obey(self, order: str) -> None:
        if pause.state != pause.LINGER:  # which no order ends
            pause_begins = not pause.holds() and order != pause.RESUME
            pause.enter(order)
            if pause_begins:
                self._in_loop(timers.hold)
        if order == pause.PAUSE:
            self._await_ticks()
        ports.update()
        if order == pause.PAUSE:
            self._link.send("paused")
        elif order == pause.LINGER:
            self._link.before_done = self._report_open

    def _await_ticks(self) -> None:
        """Waits until the jobs that are at work have reached their next sleep, where the pause holds them."""
        deadline = time.monotonic() + TICK_TIMEOUT
        while self._has_busy_job() and (time.monotonic() < deadline):
            time.sleep(TICK_POLL)

    def _has_busy_job(self) -> bool:
        answers: list[bool] = []
        self._in_loop(lambda: answers.append(jobs.any_busy()))
        return any(answers)

    def _in_loop(self, call: Callable[[], object]) -> None:
        """Makes a call in the event loop of each client, and waits for it."""
        for loop in {gateway.tracker.loop for gateway in list(self._gateways.values())}:
            pause.call_in(loop, call)

    def _report_open(self) -> None:
        """Tells the node how many waits for users and timers of events are left, if that has changed."""
        now = {"waits": waits.count(list(self._gateways)), "timers": timers.count() + schedulers.count()}
        if now != self._open:
            self._open = now
            self._link.send("open", **now)
