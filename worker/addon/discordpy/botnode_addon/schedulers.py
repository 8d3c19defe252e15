"""Holds the jobs of tasks.loop and of APScheduler 3, unless an event has begun them."""

from __future__ import annotations

import asyncio
import functools
import weakref
from datetime import datetime, timezone
from typing import Any

from . import jobs, pause, reports, timers
from .imports import after_import
from .origin import by_event
from .patch import around, find
from .standby import Standby

# How often a paused APScheduler looks for jobs that may run, in seconds.
POLL = 0.25

# By APScheduler's store: the ids of the jobs that events have added.
_added: weakref.WeakKeyDictionary[Any, set[str]] = weakref.WeakKeyDictionary()


def watch(package: Any, standby: Standby, can_hold: bool) -> None:
    loops = package.ext.tasks.Loop
    original = loops._loop

    @functools.wraps(original)
    async def run(loop: Any, /, *args: Any, **kwargs: Any) -> None:
        await standby.wait()
        if can_hold and by_event():
            await timers.counted(original(loop, *args, **kwargs))
            return
        reports.hazard("runs a tasks.loop")
        jobs.known.add(asyncio.current_task())
        await original(loop, *args, **kwargs)

    loops._loop = run
    if can_hold:
        around(loops, "_try_sleep_until")(_sleep_until_tick)
        around(loops, "_call_loop_function")(_call_loop_function)
    after_import("apscheduler.schedulers.base", _hook_apscheduler)


def count() -> int:
    """Returns how many jobs that events have given to APScheduler are pending."""
    return sum(map(len, list(_added.values())))


async def _sleep_until_tick(original: Any, loop: Any, /, *args: Any) -> None:
    await original(loop, *args)
    if pause.holds() and not by_event():
        await pause.resumed()
        loop._next_iteration = datetime.now(timezone.utc)  # or it would make up for every tick that it has missed


async def _call_loop_function(original: Any, loop: Any, name: str, /, *args: Any, **kwargs: Any) -> None:
    try:
        if asyncio.current_task() in timers.ended:
            await pause.resumed()  # after_loop is left to the program's own cancel
    finally:
        await original(loop, name, *args, **kwargs)
    if name == "before_loop" and not by_event():
        await pause.resumed()


def _hook_apscheduler(base: Any) -> None:
    if not find(base, "BaseScheduler._process_jobs") or not find(base, "MemoryJobStore"):
        return

    def process(original: Any, scheduler: Any) -> Any:
        reports.hazard("uses apscheduler")
        if not all(isinstance(store, base.MemoryJobStore) for store in list(scheduler._jobstores.values())):
            return POLL if pause.holds() else original(scheduler)
        wait = original(scheduler)
        return POLL if pause.holds() else wait

    around(base.BaseScheduler, "_process_jobs")(process)
    around(base.MemoryJobStore, "add_job")(_add_job)
    around(base.MemoryJobStore, "remove_job")(_remove_job)
    around(base.MemoryJobStore, "get_due_jobs")(_due_jobs)


def _add_job(original: Any, store: Any, job: Any) -> None:
    original(store, job)
    if by_event():
        _added.setdefault(store, set()).add(job.id)


def _remove_job(original: Any, store: Any, job_id: str) -> None:
    original(store, job_id)
    _added.get(store, set()).discard(job_id)


def _due_jobs(original: Any, store: Any, now: datetime) -> list[Any]:
    due = []
    for job in original(store, now):
        if not pause.holds() or job.id in _added.get(store, ()):
            due.append(job)
        else:  # it is to run once, however late
            job.coalesce = True
            job.misfire_grace_time = None
    return due
