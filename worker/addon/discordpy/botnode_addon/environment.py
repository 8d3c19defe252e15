"""What the supervisor tells a copy. It is read before the program can change it, and kept for its children."""

from __future__ import annotations

import os

from .imports import after_import

TYPE_CHECKING = False  # importing typing would slow the start of every Python process
if TYPE_CHECKING:
    from typing import Any

URL = os.environ.get("BOTNODE_WORKER_URL", "").rstrip("/")
KEY = os.environ.get("BOTNODE_WORKER_KEY", "")
# The node's Discord isn't the real one.
SIMULATED = bool(os.environ.get("BOTNODE_WORKER_SIMULATED"))

_FOLDER = os.path.dirname(os.path.dirname(__file__))


def hook_launchers() -> None:
    """Keeps the add-on first in PYTHONPATH. opentelemetry-instrument puts a sitecustomize of its own before it."""
    original_execv, original_execve = os.execv, os.execve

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
    """Returns what an environment lacks, unless the program has cleared it of botnode's variables too."""
    if "BOTNODE_WORKER_URL" not in list(env):  # os.environb refuses to look a string up
        return {}
    path = os.fsdecode(env.get("PYTHONPATH", ""))
    if path.split(os.pathsep)[0] == _FOLDER:
        return {}
    others = [entry for entry in path.split(os.pathsep) if path and entry != _FOLDER]
    return {"PYTHONPATH": os.pathsep.join([_FOLDER, *others])}
