"""Puts off SIGTERM until the events that this process is handling are finished.

At the signal, the add-on sends "leave" to the botnode node. The node answers "left" when the process has no events any
more, and only then does the program get the signal.
"""

from __future__ import annotations

import _thread
import asyncio
import atexit
import contextlib
import functools
import importlib
import os
import signal
import threading
import time
from typing import Any

from .imports import after_import
from .link import Link
from .patch import around

# How long other threads may keep an interrupted program alive after its main thread has ended, in seconds.
THREADS_TIMEOUT = 1.0


class Sigterm:
    """The real handler of SIGTERM. The program sets and gets its own handler as if this one weren't there."""

    def __init__(self, link: Link) -> None:
        self._link = link
        # The module signal calls these native functions. So hooking them also covers code that has already imported
        # signal.signal by name.
        native = importlib.import_module("_signal")
        self._set_handler = native.signal
        self._handler = native.getsignal(signal.SIGTERM)  # the program's own handler
        self._default = native.SIG_DFL
        self._left = False  # the node has answered "left"
        self._interrupted = False
        self._passed = 0  # the signals that were let through, and that an event loop's handler hasn't had yet
        link.on_left = self._on_left
        around(native, "signal")(self._signal)
        around(native, "getsignal")(self._getsignal)
        # An event loop learns of a signal through a socket, whatever the handler does, and so needs a hook of its own.
        around(asyncio.SelectorEventLoop, "add_signal_handler")(self._add_signal_handler)
        after_import("uvloop", lambda uvloop: around(uvloop.Loop, "add_signal_handler")(self._add_signal_handler))
        with contextlib.suppress(ValueError):  # only the main thread can set a handler
            self._set_handler(signal.SIGTERM, self._on_signal)

    def _on_signal(self, number: int, frame: object) -> None:
        if self._link.is_open and not self._left:
            # The message is sent from a new thread, since the interrupted code may hold the link's lock. That thread is
            # started with _thread, since the code may also hold a lock of threading.
            _thread.start_new_thread(self._link.send, ("leave",))
        elif callable(self._handler):
            self._passed += 1
            self._handler(number, frame)
        elif self._left:
            self._interrupt()
        elif self._handler != signal.SIG_IGN:
            self._set_handler(number, self._default)
            os.kill(os.getpid(), number)

    def _interrupt(self) -> None:
        """Stops a program without a handler as Ctrl-C would, so that it closes its client and unloads its cogs."""
        if self._interrupted:
            return
        self._interrupted = True
        _thread.start_new_thread(_end_with_main_thread, ())
        if not callable(signal.getsignal(signal.SIGINT)):  # a shell has its background jobs ignore SIGINT
            raise KeyboardInterrupt
        os.kill(os.getpid(), signal.SIGINT)

    def _on_left(self) -> None:
        if not self._left:
            self._left = True
            self._link.stopping = True
            os.kill(os.getpid(), signal.SIGTERM)

    def _signal(self, set_handler: Any, number: int, handler: Any) -> Any:
        """Replaces signal.signal. For SIGTERM, it only remembers the program's handler."""
        if number != signal.SIGTERM:
            return set_handler(number, handler)
        is_valid_handler = callable(handler) or handler in (signal.SIG_DFL, signal.SIG_IGN)
        if not is_valid_handler:  # the original raises the error
            return set_handler(number, handler)
        set_handler(number, self._on_signal)
        previous = self._handler
        self._handler = handler
        return previous

    def _getsignal(self, get_handler: Any, number: int) -> Any:
        return self._handler if number == signal.SIGTERM else get_handler(number)

    def _add_signal_handler(self, add: Any, loop: Any, sig: int, callback: Any, *args: Any) -> Any:
        """Replaces loop.add_signal_handler, so that the callback gets only the signals that were let through."""
        if sig != signal.SIGTERM or asyncio.iscoroutine(callback):
            return add(loop, sig, callback, *args)

        @functools.wraps(callback)
        def if_passed() -> None:
            if self._passed:
                self._passed -= 1
                callback(*args)

        return add(loop, sig, if_passed)


def _end_with_main_thread() -> None:
    """Ends the process soon after its main thread has ended, as SIGTERM would have.

    Python itself would wait for ever for a thread that is no daemon, such as a web server's.
    """
    threading.main_thread().join()
    time.sleep(THREADS_TIMEOUT)
    if any(thread.is_alive() and not thread.daemon for thread in threading.enumerate()):
        atexit._run_exitfuncs()
        os._exit(0)
