"""Notes each event that begins, in a file in memory.

The botnode node reads that file when this process has ended, and gives the next process only the events that haven't
begun. A message for each event would wake the node each time. The Go package worker/link defines the file.
"""

from __future__ import annotations

import os
import threading

SLOTS = 4096
SLOT_SIZE = 8


class Begun:
    """The events that the clients of this process have begun. Each client may have a thread of its own."""

    def __init__(self, path: str | None) -> None:
        """path names the file, if the node wants one."""
        self._file = os.open(path, os.O_WRONLY) if path else None
        self._lock = threading.RLock()  # guards what follows; a signal handler may cause a report
        self._slot = 0
        self._positions: set[int] = set()

    def note(self, pos: int) -> None:
        """Is called before an event's listeners. It raises OSError if the file can't be written."""
        with self._lock:
            self._positions.add(pos)
            if self._file is not None:
                os.pwrite(self._file, pos.to_bytes(SLOT_SIZE, "little"), self._slot * SLOT_SIZE)
                self._slot = (self._slot + 1) % SLOTS

    def take(self) -> set[int]:
        """Returns the positions of the events that have begun since the last call."""
        with self._lock:
            taken = self._positions
            self._positions = set()
        return taken
