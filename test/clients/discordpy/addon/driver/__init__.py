"""Stands for a database driver and other installed packages in starts.py."""

import asyncio
import time

monitors = []
after_load = []


async def query(seconds):
    answered = asyncio.Event()
    asyncio.get_running_loop().call_later(seconds, answered.set)
    await answered.wait()


async def monitor():
    while True:
        await query(0.05)


async def connect():
    monitors.append(asyncio.create_task(monitor()))
    await query(0.1)


async def listen():
    yield await query(3600)


class ChangeStream:
    """Asks in a thread until there is a change, as Motor's does."""

    def __aiter__(self):
        return self

    async def __anext__(self):
        while not await asyncio.get_running_loop().run_in_executor(None, time.sleep, 0.1):
            pass


async def rows():
    yield await query(0.3)


async def load_on_ready():
    await query(0.3)
    after_load.pop()()


async def wait_on_ready():
    await asyncio.Event().wait()


async def join_voice(protocol, **options):
    await query(0.3)


async def block(command):
    """Sends a command of Redis to a server that never answers."""
    server = await asyncio.start_server(lambda *connection: monitors.append(connection), "127.0.0.1", 0)
    reader, writer = await asyncio.open_connection(*server.sockets[0].getsockname())
    words = command.split()
    writer.writelines([b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%s\r\n" % (len(word), word) for word in words)])
    await reader.readline()
