"""The settings that botnode passes to the bot's process in environment variables.

They are read once, before the program can change its environment. This module also keeps the add-on in PYTHONPATH for
the program's child processes.
"""

from __future__ import annotations

import os

from .imports import after_import

TYPE_CHECKING = False  # importing typing would slow the start of every Python process
if TYPE_CHECKING:
    from typing import Any

# The address of the botnode node, http://127.0.0.1:PORT.
URL = os.environ.get("BOTNODE_WORKER_URL", "").rstrip("/")
# The secret with which this run of the program authenticates at the node, in place of the bot's token.
KEY = os.environ.get("BOTNODE_WORKER_KEY", "")
# Whether the node talks to a simulated Discord.
SIMULATED = bool(os.environ.get("BOTNODE_WORKER_SIMULATED"))
# Whether the process is a command of `botnode exec` or a migration. It has no link to the node, and no events.
IS_EXEC = bool(os.environ.get("BOTNODE_WORKER_EXEC"))

_FOLDER = os.path.dirname(os.path.dirname(__file__))


def hook_launchers() -> None:
    """Keeps the add-on first in PYTHONPATH when the program starts another process.

    A launcher such as opentelemetry-instrument puts a sitecustomize of its own in front, which would hide the add-on's.
    """
    original_execv = os.execv
    original_execve = os.execve

    def execv(path: Any, argv: Any) -> None:
        os.environ.update(_correction(os.environ))
        original_execv(path, argv)

    def execve(path: Any, argv: Any, env: Any) -> None:
        original_execve(path, argv, {**env, **_correction(env)})

    vars(os).update(execv=execv, execve=execve)  # the other forms of exec call these
    after_import("subprocess", _hook_subprocess)


def _hook_subprocess(subprocess: Any) -> None:
    from .patch import around

    def start(original: Any, /, *args: Any, **options: Any) -> None:
        env = os.environ if options.get("env") is None else options["env"]
        if correction := _correction(env):
            options["env"] = {**env, **correction}
        original(*args, **options)

    around(subprocess.Popen, "__init__")(start)


def _correction(env: Any) -> dict[str, str]:
    """Returns the variables that have to change in a child's environment for the add-on to be loaded.

    Nothing changes if the program has removed botnode's other variables too, since the child is then meant to run
    outside botnode.
    """
    if "BOTNODE_WORKER_URL" not in list(env):  # list, since os.environb raises an error if it is asked for a str
        return {}
    path = os.fsdecode(env.get("PYTHONPATH", ""))
    if path.split(os.pathsep)[0] == _FOLDER:
        return {}
    others = [entry for entry in path.split(os.pathsep) if path and entry != _FOLDER]
    return {"PYTHONPATH": os.pathsep.join([_FOLDER, *others])}
