"""Carries out the node's pause, resume and linger, and tells it what a lingering process has open."""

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
# How long a pause waits for the ticks that are under way, and how often it looks, in seconds.
TICK_TIMEOUT = 1.0
TICK_POLL = 0.02


class Deploy:
    """Has a thread from the first order on: the link's must not wait for an event loop, which may be blocked."""

    def __init__(self, link: Link, gateways: Mapping[Any, Gateway]) -> None:
        self._link = link
        self._gateways = gateways  # by client
        self._orders: queue.SimpleQueue[str] = queue.SimpleQueue()
        self._thread = threading.Thread(target=self._run, name="botnode deploy", daemon=True)
        self._open: dict[str, int] = {}  # as last reported
        link.on_order = self._take

    def _take(self, order: str) -> None:
        self._orders.put(order)
        if self._thread.ident is None:
            self._thread.start()

    def _run(self) -> None:
        while True:
            settled = ports.update() and pause.state != pause.LINGER
            try:
                self._obey(self._orders.get(timeout=None if settled else POLL))
            except queue.Empty:
                pass
            if pause.state == pause.LINGER:
                self._in_loop(self._report_open)

    def _obey(self, order: str) -> None:
        if pause.state != pause.LINGER:
            begins = not pause.holds() and order != pause.RESUME
            pause.enter(order)
            if begins:
                self._in_loop(timers.hold)
        if order == pause.PAUSE:
            self._await_ticks()
        ports.update()
        if order == pause.PAUSE:
            self._link.send("paused")
        elif order == pause.LINGER:
            self._link.before_done = self._report_open

    def _await_ticks(self) -> None:
        """Lets the jobs that are at work get to their timers, where they are held."""
        deadline = time.monotonic() + TICK_TIMEOUT
        while self._has_busy_job() and (time.monotonic() < deadline):
            time.sleep(TICK_POLL)

    def _has_busy_job(self) -> bool:
        answers: list[bool] = []
        self._in_loop(lambda: answers.append(jobs.any_busy()))
        return any(answers)

    def _in_loop(self, call: Callable[[], object]) -> None:
        for loop in {gateway.tracker.loop for gateway in list(self._gateways.values())}:
            pause.call_in(loop, call)

    def _report_open(self) -> None:
        now = {"waits": waits.count(list(self._gateways)), "timers": timers.count() + schedulers.count()}
        if now != self._open:
            self._open = now
            self._link.send("open", **now)
