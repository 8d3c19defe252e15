"""Ties the program's listeners, tasks and requests to the event of Discord for which they work.

Each of them keeps that event open. The botnode node is told that the event is finished only when all have ended.

The exception is a task that the program starts to serve a queue, as for each ticket or each music player. Such a task
outlives its event. So once it waits for more work, the program's own tasks no longer keep the event open.
"""

from __future__ import annotations

import asyncio
from contextvars import ContextVar
from functools import partial, wraps
from typing import Any

from .events import Event, current, own_event
from .origin import detached
from .patch import around, find

# The library's coroutines that a listener may start, but that are no part of its event's work: the timeouts of views
# and modals, a tasks.loop, and a voice connection. They are recognised by how their names end.
VIEW_TIMEOUTS = ("timeout_task_impl", "ModalStore.handle_timeout")
BACKGROUND = (*VIEW_TIMEOUTS, "Loop._loop", "poll_voice_ws", "._poll_ws")

# The commonest tasks get no done callback, which would cost a turn of the event loop. They are followed in other ways:
# the first by follow_listeners, and the second as a part of a request of aiohttp.
_FOLLOWED = frozenset(("Client._run_event", "ClientRequest.write_bytes"))

# A task with one of these coroutines only waits, and may do so for ever, as the loser of a race in asyncio.wait does.
# Whatever awaits it keeps the event open.
_WAITS = frozenset(("Event.wait", "Queue.get"))

# The packages whose tasks run the program's commands, views and forms.
_LIBRARIES = ("discord", "disnake", "nextcord")

# Is set inside of a request to Discord. The request itself keeps its event open. What the library starts or awaits for
# it is the library's own business, such as a task that sleeps until a rate limit resets.
_in_request: ContextVar[bool] = ContextVar("botnode_in_request", default=False)


def watch_queues() -> None:
    """Hooks the ways in which a task waits for more work."""

    @around(asyncio.Queue, "get")
    def get(original: Any, queue: asyncio.Queue[Any]) -> Any:
        if queue.empty():
            _release_own_tasks()
        return original(queue)

    @around(asyncio.Event, "wait")
    def wait(original: Any, flag: asyncio.Event) -> Any:
        if not flag.is_set():
            _release_own_tasks()
        return original(flag)


def _release_own_tasks() -> None:
    """Lets the current event finish without the program's own tasks, if the caller is one of them."""
    event = own_event()
    if event is None or not event.own_tasks or asyncio.current_task() not in event.own_tasks or _in_request.get():
        return
    tasks = event.own_tasks
    event.own_tasks = None
    event.serves_queue = True
    for task in tasks:
        if task.remove_done_callback(event.exit):
            event.exit()


def follow_tasks(loop: asyncio.AbstractEventLoop) -> None:
    """Installs the add-on's task factory on top of the loop's own.

    Is called before each event, since a program may set a task factory of its own at any time.
    """
    factory = loop.get_task_factory()
    if not isinstance(factory, _TaskFactory):
        loop.set_task_factory(_TaskFactory(factory))


def follow_requests(sender: Any) -> None:
    """Makes each call of a class's method request keep the current event open, even past the event's deadline."""
    send = sender.request

    @wraps(send)
    async def request(*args: Any, **kwargs: Any) -> Any:
        event = own_event()
        # The later requests of an overdue event don't count, or a listener that keeps making requests would keep it
        # open for ever.
        if event is None or event.overdue:
            return await send(*args, **kwargs)
        event.requests += 1
        event.enter()
        outer = _in_request.get()
        _in_request.set(True)
        try:
            return await send(*args, **kwargs)
        finally:
            _in_request.set(outer)  # a reset would fail if the garbage collector closes this coroutine
            event.requests -= 1
            event.exit()

    sender.request = request


def follow_listeners(client_class: Any) -> None:
    """Makes each listener keep the current event open.

    It hooks the coroutine of a listener's task directly, since patch.around would add a call to each event.
    """
    original = client_class._run_event

    @wraps(original)
    def run_event(client: Any, listener: Any, /, *args: Any, **kwargs: Any) -> Any:
        event = own_event()
        if event is not None:
            event.enter()
            listener = partial(_call_listener, event, listener)
        return original(client, listener, *args, **kwargs)

    client_class._run_event = run_event


async def _call_listener(event: Event, listener: Any, /, *args: Any, **kwargs: Any) -> None:
    try:
        await listener(*args, **kwargs)
    except BaseException as error:
        if isinstance(error, Exception):
            event.tracker.fail(event, error)
        if isinstance(error, SystemExit):
            event.tracker.exit(event, error)
        if task := asyncio.current_task():
            task.add_done_callback(event.exit)  # the library has yet to call on_error in this task
        raise
    event.exit()


def works_for_event(task: Any) -> bool:
    """Reports whether a task is a listener of an event, or keeps one open."""
    if any(isinstance(find(callback, "__self__"), Event) for callback, _ in task._callbacks or ()):
        return True
    return find(task.get_coro(), "cr_await.cr_code") is _call_listener.__code__


def count_failure(error: BaseException | None) -> None:
    """Records that a listener of the current event has raised an exception."""
    event = own_event()
    if event is not None:
        event.tracker.fail(event, error)


def _is_of_library(coro: Any) -> bool:
    module: str = (find(coro, "cr_frame.f_globals") or {}).get("__name__", "")
    return module.partition(".")[0] in _LIBRARIES


class _TaskFactory:
    """Keeps an event open while a task runs that was made in its context."""

    def __init__(self, previous: Any) -> None:
        self._previous = previous

    def __call__(self, loop: asyncio.AbstractEventLoop, coro: Any, **options: Any) -> asyncio.Future[Any]:
        context = options.get("context")
        event = current.get() if context is None else context.get(current)
        name = getattr(coro, "__qualname__", "")
        if (event is None) or (name in _FOLLOWED) or (name in _WAITS) or _in_request.get():
            return self._create(loop, coro, options)
        if name.endswith(BACKGROUND):
            with detached():
                return self._create(loop, coro, options)
        task = self._create(loop, coro, options)
        if not _is_of_library(coro):
            if event.serves_queue:
                return task
            event.own_tasks = event.own_tasks or set()
            event.own_tasks.add(task)
            task.add_done_callback(event.own_tasks.discard)
        event.enter()
        task.add_done_callback(event.exit)
        return task

    def _create(self, loop: asyncio.AbstractEventLoop, coro: Any, options: dict[str, Any]) -> asyncio.Future[Any]:
        if self._previous is None:
            return asyncio.Task(coro, loop=loop, **options)
        task: asyncio.Future[Any] = self._previous(loop, coro, **options)
        return task
