"""The bot of test_reruns.py. Its commands start tasks that serve queues, and ask for the keys of their events."""

import asyncio
import importlib
import inspect
import os

discord = importlib.import_module(os.environ.get("LIBRARY", "discord"))
asyncio.set_event_loop(asyncio.new_event_loop())  # the forks ask for one

intents = discord.Intents.default()
intents.message_content = True
bot = discord.Client(intents=intents)
tasks = []  # asyncio keeps only weak references
queue = None
flag = None
gate = None  # a future, which is no way to wait for more work


def say(*words):
    os.write(1, " ".join(map(str, words)).encode() + b"\n")


async def serve(next_item):
    while True:
        say("served", await next_item())


async def next_signal():
    await flag.wait()
    flag.clear()
    return "item"


async def work_then_serve():
    await gate
    await serve(queue.get)


async def take_ready_item():
    queue.put_nowait("item")
    await queue.get()
    await gate


TASKS = {
    "queue": lambda: serve(queue.get),
    "queue with timeout": lambda: serve(lambda: asyncio.wait_for(queue.get(), 600)),
    "event": lambda: serve(next_signal),
    "work first": work_then_serve,
    "ready item": take_ready_item,
}


class Button(discord.ui.Button):
    async def callback(self, interaction):
        say("served", await queue.get())


@bot.event
async def on_ready():
    global queue, flag, gate
    queue = asyncio.Queue()
    flag = asyncio.Event()
    gate = asyncio.get_running_loop().create_future()
    view = discord.ui.View(timeout=None)
    view.add_item(Button(label="press", custom_id="press"))
    bot.add_view(view)
    say("ready", *filter(None, [bot.botnode_event_key]))


@bot.event
async def on_message(message):
    text = message.content
    if text in TASKS:
        tasks.append(asyncio.create_task(TASKS[text]()))
    elif text == "listener waits":
        tasks.append(asyncio.create_task(serve(next_signal)))
        say("served", await queue.get())
    elif text == "put":
        queue.put_nowait("item")
    elif text == "set":
        flag.set()
    elif text == "open gate":
        gate.set_result(None)
    elif text == "members":
        say("members", dict(inspect.getmembers(bot))["botnode_event_key"])
    elif text == "key":
        say("key", bot.botnode_event_key)


bot.run("a token from a file")
