"""Finds the databases that the program has opened, and the packages that keep a database in memory.

Both are reported to the botnode node. They matter if a second process of the bot runs at the same time, such as a
standby that waits to take over: what that process has read at its start gets out of date. The node then warns the
operator.
"""

from __future__ import annotations

import os
import sys

from . import reports, statefiles

TYPE_CHECKING = False  # importing typing would slow the start of every Python process
if TYPE_CHECKING:
    from typing import Any, Callable

# The packages that keep a database in memory, or lock it in native code.
CACHES = ("shelve", "dbm.gnu", "duckdb", "plyvel", "rocksdict")

# The drivers whose connections can't be seen: they are made in native code, or look like any other HTTPS.
DRIVERS = (
    "psycopg2", "psycopg", "MySQLdb", "_mysql_connector", "mariadb", "pyodbc", "pymssql", "cx_Oracle", "oracledb",
    "apsw", "libsql", "libsql_experimental", "firebase_admin", "pyrebase", "google.cloud.firestore", "supabase",
)

_WEB_PORTS = (80, 443)


def check_packages() -> None:
    """Reports the CACHES and DRIVERS that the program has imported. Is called when it has had the time to do so."""
    for kind, packages in ((reports.CACHE, CACHES), (reports.DATABASE, DRIVERS)):
        for package in packages:
            if package in sys.modules:
                reports.finding(kind, package)


def stop_watching() -> None:
    """Is called when the process begins to handle events. The node only cares about the databases of a standby."""
    reports.closed_kinds.add(reports.DATABASE)


def watch_uvloop(uvloop: Any) -> None:
    """Hooks the connections of uvloop, which raise no audit event."""
    from .patch import around

    def connect(original: Any, loop: Any, /, protocol_factory: Any, host: Any = None, port: Any = None,
                **options: Any) -> Any:
        if host and str(port).isdigit():
            _report_address((host, int(port)))
        return original(loop, protocol_factory, host, port, **options)

    def connect_unix(original: Any, loop: Any, /, protocol_factory: Any, path: Any = None, **options: Any) -> Any:
        if path:
            _report_address(path)
        return original(loop, protocol_factory, path, **options)

    around(uvloop.Loop, "create_connection")(connect)
    around(uvloop.Loop, "create_unix_connection")(connect_unix)


def _connect_socket(sock: Any, address: Any) -> None:
    if sock.type == sys.modules["_socket"].SOCK_STREAM:  # datagrams are for DNS, logs, metrics and voice
        _report_address(address)


def _report_address(address: Any) -> None:
    """Reports a connection as a database, unless it goes to a web server or to the node."""
    if reports.DATABASE in reports.closed_kinds:
        return
    if not isinstance(address, tuple):
        reports.finding(reports.DATABASE, os.fsdecode(address))
        return
    host, port = address[:2]
    if (port in _WEB_PORTS) or ((host, port) == reports.node_address()):
        return
    host = os.fsdecode(host)
    reports.finding(reports.DATABASE, f"[{host}]:{port}" if ":" in host else f"{host}:{port}")


def _connect_sqlite(database: Any) -> None:
    """Reports a SQLite database, unless it is temporary."""
    file = os.fsdecode(database)
    options = ""
    if file.startswith("file:"):
        file, _, options = file[len("file:"):].partition("?")  # the options may have a secret
        from urllib.parse import unquote  # imported late, since it would slow the start of every Python process
        file = unquote(file)
    is_temporary = (file in ("", ":memory:")) or ("mode=memory" in options)
    if is_temporary:
        return
    reports.finding(reports.DATABASE, os.path.abspath(file))
    if "mode=ro" not in options:  # the node would miss a database that is open only during a command
        statefiles.report_if_outside(file)


AUDIT_EVENTS: dict[str, Callable[..., None]] = {
    "socket.connect": _connect_socket,
    "sqlite3.connect": _connect_sqlite,
}
