"""The bot of test_pace.py. A message names a function below. Its work lasts until the message "release"."""

import asyncio
import importlib
import os
import threading

discord = importlib.import_module(os.environ.get("LIBRARY", "discord"))
commands = importlib.import_module(discord.__name__ + ".ext.commands")
tasks = importlib.import_module(discord.__name__ + ".ext.tasks")
if os.environ.get("EVENT_LOOP"):
    importlib.import_module(os.environ["EVENT_LOOP"]).install()
asyncio.set_event_loop(asyncio.new_event_loop())  # the forks ask for one

bot = commands.Bot(command_prefix="!", intents=discord.Intents.default())
released = threading.Event()
kept = []


def say(text):
    os.write(1, text.encode() + b"\n")


async def work():
    while not released.is_set():
        await asyncio.sleep(0.01)


def begin_work(*_):
    kept.append(asyncio.create_task(work()))


async def nothing():
    pass


async def release():
    released.set()


async def reset():
    released.clear()


async def task():
    begin_work()


async def request():
    kept.append(asyncio.create_task(bot.get_channel(20).send("answer")))


class LimitedRoute(discord.http.Route):
    """Has a request start a task that lasts until a rate limit resets, as nextcord's requests do."""

    def __getattribute__(self, name):
        if name == "method":
            kept.append(asyncio.create_task(long_sleep()))
        return super().__getattribute__(name)


async def limited_request():
    await bot.http.request(LimitedRoute("POST", "/channels/20/messages"), json={"content": "answer"})


async def race():
    kept.extend(map(asyncio.create_task, (nothing(), asyncio.Event().wait(), asyncio.Queue().get())))
    await asyncio.wait(kept[-3:], return_when=asyncio.FIRST_COMPLETED)


async def executor():
    bot.loop.run_in_executor(None, released.wait)


async def task_after_executor():
    bot.loop.run_in_executor(None, int).add_done_callback(begin_work)


async def callback():
    bot.loop.call_soon(begin_work)


async def short_timer():
    bot.loop.call_later(0.1, begin_work)


async def long_timer():
    bot.loop.call_later(600, begin_work)


async def long_sleep():
    await asyncio.sleep(600)


async def sleeping_task():
    kept.append(asyncio.create_task(long_sleep()))


async def bare_sleep():
    kept.append(asyncio.create_task(asyncio.sleep(600)))


async def awaited_sleepers():
    await asyncio.gather(long_sleep(), asyncio.wait_for(long_sleep(), 700))


async def work_after_sleep():
    await asyncio.sleep(2.1)
    await work()


async def delete_after():
    await bot.get_channel(20).send("answer", delete_after=600)


async def work_beside_sleep():
    await asyncio.gather(long_sleep(), work())


async def work_before_awaiting_sleep():
    sleeper = asyncio.create_task(long_sleep())
    await work()
    await sleeper


async def job():
    kept.append(tasks.loop(count=1)(work).start())


async def hooks():
    say(" ".join({"create_task", "run_in_executor", "call_later"} & set(vars(bot.loop))) or "none")


async def ask():
    await bot.wait_for("message", check=lambda message: message.content == "answer")


async def answer():
    pass


async def ask_when_finished():
    bot.loop.call_later(0.01, lambda: kept.append(asyncio.create_task(ask())))


async def view():
    await bot.get_channel(20).send("menu", view=make_view("timed", timeout=600))


async def panel():
    await bot.get_channel(20).send("panel", view=make_view("a"))


async def game():
    bot.add_view(make_view("game", type("Game", (discord.ui.View,), {})))


async def await_view():
    await make_view("awaited").wait()


def make_view(name, kind=discord.ui.View, timeout=None):
    menu = kind(timeout=timeout)
    menu.add_item(discord.ui.Button(label=name, custom_id=name))
    return menu


async def listener():
    bot.add_listener(nothing, "on_typing")


async def ask_twice():
    for _ in range(2):
        kept.append(asyncio.ensure_future(bot.wait_for("typing")))


async def work_and_leave_a_view():
    menu = make_view("stop", timeout=600)
    await bot.get_channel(20).send("thinking", view=menu)
    say("shown")
    await work()
    return menu


async def work_with_stop_button():
    (await work_and_leave_a_view()).stop()


async def ask_and_work():
    await ask()
    say("answered")
    await work()


async def timers_that_do_not_count():
    bot.loop.call_later(600, begin_work)
    bot.loop.call_later(9, threading.Event().set)  # as a package's would be


async def sleep_in_listener():
    await asyncio.sleep(9)


async def close_with_callback():
    kept.append(bot.loop.call_later(10, begin_work))


async def close_with_coroutine():
    kept.append(bot.loop.call_later(10, asyncio.create_task, bot.get_channel(20).delete()))


async def close_when_finished():
    bot.loop.call_later(0.01, lambda: kept.append(asyncio.create_task(sleep_in_listener())))


async def close_slowly():
    async def close():
        await asyncio.sleep(0.001)
        say("closing")
        await asyncio.Event().wait()

    bot.loop.call_later(0.01, lambda: kept.append(asyncio.create_task(close())))


async def cancel_closing():
    kept.pop().cancel()


async def pass_a_second():
    await asyncio.sleep(1.05)


@bot.listen()
async def on_ready():
    if os.environ.get("EAGER_TASKS"):
        bot.loop.set_task_factory(asyncio.eager_task_factory)
    # What the start sets up is no conversation.
    bot.add_view(make_view("a"))
    bot.add_listener(nothing, "on_webhooks_update")
    kept.append(asyncio.ensure_future(bot.wait_for("typing")))


@bot.listen()
async def on_interaction(interaction):
    if interaction.type.value == 4:  # py-cord's own listener for an autocompletion does this
        await bot.wait_for("interaction")


@bot.listen()
async def on_message(message):
    await globals()[message.content]()


bot.run("token")
