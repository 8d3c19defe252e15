"""Stands for a database driver and other installed packages in starts.py."""

import asyncio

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


async def rows():
    yield await query(0.3)


async def load_on_ready():
    await query(0.3)
    after_load.pop()()


async def wait_on_ready():
    await asyncio.Event().wait()


async def join_voice(protocol, **options):
    await query(0.3)
