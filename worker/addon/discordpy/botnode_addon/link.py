"""This process's link to its botnode node: a connection on which both send lines of JSON, after an HTTP upgrade.

The Go package worker/link defines the messages. The process ends when the link does, since the node may then have given
its events to another process.
"""

from __future__ import annotations

import json
import os
import signal
import socket
import threading
import time
from collections import deque
from os import _exit  # the original, taken before reruns.py replaces it
from typing import Any, Callable, NoReturn
from urllib.parse import urlsplit

from . import databases, reports
from .begun import Begun

# How long the link may take to open, in seconds.
OPEN_TIMEOUT = 30.0
# The wait after the node has answered that it can't serve yet, in seconds.
RETRY_PAUSE = 0.1
# How long a program that is stopping already may go on after its link has ended, in seconds.
STOP_TIMEOUT = 10.0


def warn(text: str) -> None:
    """Writes a line to standard error. It avoids sys.stderr, whose lock a blocked thread may hold."""
    try:
        os.write(2, f"botnode: {text}\n".encode())
    except OSError:
        pass  # the node reads standard error, and may have died


def fail(text: str) -> NoReturn:
    """Ends the process at once, from any thread."""
    warn(text)
    _exit(1)


class Link:
    """The link of this process. A thread of its own reads it, since the program may block its event loop."""

    def __init__(self, url: str, key: str, library: str, lacks: str) -> None:
        """library names the Discord library with its version. lacks is a needed name that it doesn't have, or ""."""
        self.url = url.rstrip("/")
        self._parent_key = key
        # Is called when the link has opened.
        self.on_open: Callable[[], None] = lambda: None
        # Is called when the node has answered "leave" with "left": the process has no events left, and may stop.
        self.on_left: Callable[[], None] = lambda: None
        # Takes the orders drain, pause, resume and linger during a deploy. It is None if the process can't obey them.
        self.on_order: Callable[[str], None] | None = None
        # Is called before each report of finished events.
        self.before_done: Callable[[], None] | None = None
        # Returns the fields of the first message that describe the process's client, such as its shards.
        self.describe_client: Callable[[], dict[str, Any]] = dict
        # The lesser names that the library lacks, each with its consequence. The first message has those known by then.
        self.limits: list[str] = []
        self._hello = {"library": library, "lacks": lacks, "limits": self.limits, "confirms": True, "notes": True}
        self._reset()
        os.register_at_fork(after_in_child=self._forked)

    def _reset(self) -> None:
        # A child is a process that has only some of the bot's shards. It starts and crashes by itself, and has a key of
        # its own.
        self.is_child = False
        self.key = self._parent_key
        self.standby = False  # this is a spare process that waits to take over
        self.event_timeout = 0.0  # how long an event may take, in seconds; 0 is no limit
        self.load_timeout = 0.0  # how long the program may take to load, in seconds; 0 if the node has named none
        self.keeps_output = False  # the node wants the lines that listeners print
        self.stopping = False  # the program has begun to stop, and may be saving its state
        self.begun: Begun | None = None  # is set once the node has asked for notes
        self._socket: socket.socket | None = None
        self._lock = threading.Lock()  # held while the link is opened or written
        self._unsent: deque[bytes] = deque()

    def _forked(self) -> None:
        # The child closes its duplicate of the socket, so that the parent's link ends with the parent. A child that
        # connects opens its own link.
        if self._socket is not None:
            os.close(self._socket.detach())
        self._reset()

    @property
    def is_open(self) -> bool:
        return self._socket is not None

    def open(self) -> None:
        """Opens the link unless it is open, and waits for the welcome. If that fails, the process ends."""
        with self._lock:
            if self._socket is not None:
                return
            try:
                conn, lines = self._upgrade()
                process = {"process": reports.process(), "tells_timers": True} if self.on_order else {}
                conn.sendall(_line("hello", {**self._hello, **process, **self.describe_client()}))
                welcome = json.loads(lines.readline() or "{}")
                if welcome.get("op") != "welcome":
                    raise ConnectionError("the node didn't complete the handshake")
            except (OSError, ValueError) as error:
                fail(f"can't connect to the node (check its log): {error}")
            conn.settimeout(None)
            self.standby = welcome.get("standby", False)
            self.event_timeout = welcome.get("timeout_ms", 0) / 1000
            self.load_timeout = welcome.get("load_timeout_ms", 0) / 1000
            self.keeps_output = welcome.get("keeps_output", False)
            self.is_child = "copy" in welcome
            if self.is_child:
                self.key = f"{self._parent_key}-{welcome['copy']}"
            self._socket = conn
        if not self.standby:
            databases.stop_watching()
        threading.Thread(target=self._read, args=(lines,), name="botnode link", daemon=True).start()
        self.on_open()

    def send(self, op: str, **fields: Any) -> None:
        self._unsent.append(_line(op, fields))
        self._flush()

    def announce_exit(self, code: int, error: str = "", stack: str = "") -> None:
        """Tells the node how a child is about to end, since no supervisor sees that."""
        if self.is_child:
            why = f"exit status {code}: {error}" if error else f"exit status {code}"
            self.send("ended", exit_code=code, why=why, stack=stack)

    def send_unless_busy(self, op: str, **fields: Any) -> None:
        """Sends a message at once, or after the message that is being written.

        It is for the hooks of output. A signal handler or a finalizer may print while its own thread holds the lock.
        """
        self._unsent.append(_line(op, fields))
        if not self._lock.locked():
            self._flush()

    def _flush(self) -> None:
        with self._lock:
            while self._unsent:
                line = self._unsent.popleft()
                try:
                    if self._socket is not None:
                        self._socket.sendall(line)
                except OSError:
                    pass  # the reading thread notices the broken link too, and ends the process

    def _upgrade(self) -> tuple[socket.socket, socket.SocketIO]:
        """Connects and asks for the upgrade, again and again while the node says that it isn't ready."""
        node = urlsplit(self.url)
        request = (
            f"GET /botnode/addon HTTP/1.1\r\nHost: {node.netloc}\r\nAuthorization: Bot {self.key}\r\n"
            "Connection: Upgrade\r\nUpgrade: botnode\r\n\r\n"
        )
        deadline = time.monotonic() + OPEN_TIMEOUT
        while True:
            conn = socket.create_connection((node.hostname, node.port or 80), OPEN_TIMEOUT)
            conn.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            conn.sendall(request.encode())
            # Unbuffered, since a child of fork would inherit a buffer's lock while the reader holds it.
            lines = conn.makefile("rb", buffering=0)
            status = lines.readline().decode("latin-1").partition(" ")[2].strip()
            while lines.readline().strip():
                pass  # skips the headers
            if status.startswith("101"):
                return conn, lines
            lines.close()
            conn.close()
            if not status.startswith("503") or time.monotonic() > deadline:
                raise ConnectionError(f"unexpected response from the node: {status or 'empty'}")
            time.sleep(RETRY_PAUSE)

    def _begin_notes(self, path: str | None) -> None:
        try:
            self.begun = Begun(path)
        except OSError:
            return  # the node goes on asking for a message for each event
        self.send("noting")

    def _read(self, lines: socket.SocketIO) -> None:
        """Handles the node's messages until the link ends, and then ends the process."""
        try:
            for line in lines:
                message = json.loads(line)
                op = message.get("op")
                if op == "left":
                    self.on_left()
                elif op == "note":
                    self._begin_notes(message.get("path"))
                elif op == "stop":  # no supervisor can signal a child alone
                    os.kill(os.getpid(), signal.SIGTERM)
                elif op in ("drain", "pause", "resume", "linger") and self.on_order:
                    self.on_order(op)
        except (OSError, ValueError):
            pass  # a broken link ends like a closed one
        if self.stopping:
            time.sleep(STOP_TIMEOUT)
        fail("connection to the node closed; exiting")


def _line(op: str, fields: dict[str, Any]) -> bytes:
    return json.dumps({"op": op, **fields}).encode() + b"\n"
