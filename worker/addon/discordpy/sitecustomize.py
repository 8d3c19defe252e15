"""Loads botnode's add-on for discord.py into a bot that botnode runs.

Python runs this file at its start, because botnode puts this folder first in PYTHONPATH. Every Python process that the
bot starts comes here, whatever its version, so this file uses only the oldest syntax.
"""

import os
import sys

if os.environ.get("BOTNODE_WORKER_URL") and sys.version_info >= (3, 8):
    import botnode_addon

    botnode_addon.install()

# This file hides any sitecustomize that the program or the system has. So that one is imported now, with this folder
# taken out of sys.path for the moment.
_folder = os.path.dirname(os.path.abspath(__file__))
_entries = [(i, entry) for i, entry in enumerate(sys.path) if os.path.abspath(entry) == _folder]
_this = sys.modules.pop(__name__)
for _, _entry in _entries:
    sys.path.remove(_entry)
try:
    __import__(__name__)
except ImportError as error:
    if getattr(error, "name", __name__) != __name__:
        raise
finally:
    sys.modules.setdefault(__name__, _this)
    for _index, _entry in _entries:
        sys.path.insert(_index, _entry)
