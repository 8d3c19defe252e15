"""The commands of shop.js, which kinds.py and shard.py share."""

import asyncio
import os
import signal
import sys
import time

import discord

tickets = {}  # the queue of each, and the task that serves it


def store(what):
    with open(os.environ["CALLS"], "a") as calls:
        calls.write(f"{os.getpid()} {time.time_ns() // 1000} stored 0 {what}\n")


async def held():
    while os.path.exists(f"{os.environ.get('GATES', '.')}/hold-{os.getpid()}.log"):
        await asyncio.sleep(0.02)


async def who(m, id):
    await m.channel.send(f"who {id} {os.getpid()}")


async def deposit(m, id):
    store(f"deposit {id}")
    await m.channel.send(f"deposited {id}")


async def ask(m, id):
    store(f"question {id}")
    answer = await m.channel.send(f"answer {id}")
    await held()
    await answer.edit(content=f"answer {id} in full")


async def save(m, id):
    store(f"save {id}")
    await held()
    await m.channel.send(f"saved {id}")


async def die(m, id):
    store(f"crash {id}")
    os.kill(os.getpid(), signal.SIGKILL)


async def emit(m, id):
    store(f"crash {id}")
    loop = asyncio.get_running_loop()
    loop.call_soon(sys.exit, "nothing catches this")  # asyncio only logs any other exception of a callback
    await loop.create_future()


async def relay(channel, queue):
    while True:
        await channel.send(await queue.get())


async def open_ticket(m, id):
    store(f"ticket {id}")
    queue = asyncio.Queue()
    tickets[id] = (queue, asyncio.create_task(relay(m.channel, queue)))
    await m.channel.send(f"@here ticket {id}")


async def close_ticket(m, id):
    queue, _ = tickets[id]
    queue.put_nowait(f"closed {id}")


COMMANDS = {
    "?who": who, "?deposit": deposit, "?ask": ask, "?save": save, "?die": die, "?emit": emit, "?open": open_ticket,
    "?close": close_ticket,
}


async def on_message(m):
    word, _, id = m.content.partition(" ")
    if word in COMMANDS:
        await COMMANDS[word](m, id)


@discord.app_commands.command()
async def pay(interaction):
    store(f"payment {interaction.id}")
    try:
        await interaction.response.send_message("paid")
    except discord.NotFound as error:
        sys.exit(str(error))
