"""Sends the botnode node a copy of the lines that listeners print, for `botnode why`.

The node reads the program's output too, but can't tell there which event a line belongs to.
"""

from __future__ import annotations

import io
import sys
import time
from typing import Any

from . import caught
from .events import DONE, RUN, Event, current
from .link import Link

# How many characters are copied for one event, and for all events in one second.
PER_EVENT = 8 << 10
PER_SECOND = 64 << 10
# Each line counts as this many characters more, so that short lines can't cause any number of messages.
LINE_COST = 64


class Output:
    """What one event has printed."""

    def __init__(self) -> None:
        self.size = 0  # in characters
        self.dropped = False  # some text was over a limit, and nothing is copied after it
        self.unfinished = {"stdout": "", "stderr": ""}  # the text after each stream's last newline


class Copier:
    """Copies the lines that listeners write to standard output and standard error."""

    def __init__(self, link: Link) -> None:
        self._link = link
        self._second_began_at = 0.0
        self._second_size = 0  # the characters that were copied in the current second

    def hook_streams(self) -> None:
        """Hooks the streams that aren't hooked yet. They stay the same objects, since handlers of logging keep them."""
        for name, descriptor in (("stdout", 1), ("stderr", 2)):
            for stream in (getattr(sys, name), getattr(sys, f"__{name}__")):
                if _writes_to(stream, descriptor) and "write" not in vars(stream):
                    self._hook(name, stream)

    def _hook(self, name: str, stream: Any) -> None:
        original = stream.write
        current_event = current.get  # a write may come at the exit, when the module's names are gone

        def write(text: str, /) -> Any:
            count = original(text)
            event = current_event()
            if event is not None and event.mode in (RUN, DONE):
                caught.note_written(self._link, text)
                if self._link.keeps_output:
                    self._copy(event, name, text)
            return count

        stream.write = write

    def _copy(self, event: Event, stream: str, written: str) -> None:
        """Sends only whole lines, since the node couldn't hide a secret that is cut in two."""
        if event.output is None:
            event.output = Output()
        output: Output = event.output
        if output.dropped:
            return
        if not self._admit(output, written):
            output.dropped = True
            self._link.send_unless_busy("printed", event=event.pos, stream=stream, dropped=1)
            return
        lines, newline, rest = (output.unfinished[stream] + written).rpartition("\n")
        output.unfinished[stream] = rest
        if newline:
            self._link.send_unless_busy("printed", event=event.pos, stream=stream, text=lines)

    def _admit(self, output: Output, written: str) -> bool:
        """Counts a write against the limits, and reports whether it is within them."""
        if output.size + len(written) > PER_EVENT:
            return False
        now = time.monotonic()
        if now - self._second_began_at >= 1:
            self._second_began_at = now
            self._second_size = 0
        cost = len(written) + LINE_COST * written.count("\n")
        if self._second_size + cost > PER_SECOND:
            return False
        output.size += len(written)
        self._second_size += cost
        return True


def _writes_to(stream: object, descriptor: int) -> bool:
    """Reports whether a stream writes to a file descriptor itself, and not to a file or through another stream."""
    try:
        return type(stream) is io.TextIOWrapper and stream.fileno() == descriptor
    except (OSError, ValueError):  # it has no descriptor, or is closed
        return False
