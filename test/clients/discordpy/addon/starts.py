"""The bots of test_loading.py. Each line of the input names a function below, which sets up the next bot.

One process runs them in turn, each on a new event loop, since importing the library takes longer than most cases.
LIBRARY names the package, EVENT_LOOP a module to install, and EAGER_TASKS asks for those.
"""

import asyncio
import contextlib
import http.server
import importlib
import os
import sys
import threading
import time
from asyncio import sleep
from datetime import datetime, timedelta, timezone

import aiohttp

discord = importlib.import_module(os.environ.get("LIBRARY", "discord"))
commands = importlib.import_module(discord.__name__ + ".ext.commands")
tasks = importlib.import_module(discord.__name__ + ".ext.tasks")
if os.environ.get("EVENT_LOOP"):
    importlib.import_module(os.environ["EVENT_LOOP"]).install()

# Within the tests' load timeout, and longer than they wait.
LONG = 200

# The folder driver is an installed package, as far as the add-on can tell.
driver = importlib.import_module("driver")
importlib.import_module("botnode_addon.program").remove_package("driver")

bot = None
kept = []


def say(*words):
    os.write(1, " ".join(map(str, words)).encode() + b"\n")


def begin(coroutine):
    kept.append(asyncio.ensure_future(coroutine))
    return kept[-1]


def mark_loaded(*_):
    bot.loaded = True


async def load(seconds=0.2):
    await driver.query(seconds)
    mark_loaded()


def load_blocking():
    time.sleep(0.3)
    mark_loaded()


def on(name):
    """Makes a coroutine function a case in which it is a listener."""
    return lambda listener: lambda: bot.add_listener(listener, name)


def at_login(function):
    """Makes a coroutine function a case in which it is a task like those of setup_hook."""
    return lambda: begin(function())


on_ready = on("on_ready")


# The bots that load.

ready_listener = on_ready(load)
connect_listener = on("on_connect")(load)


@on("on_guild_available")
async def guild_listener(guild):
    await load()


@on("on_shard_ready")
async def sharded_listener(shard):
    await load()


def installed_listener():
    driver.after_load.append(mark_loaded)
    bot.add_listener(driver.load_on_ready, "on_ready")


def cog_listener():
    class Cog(commands.Cog):
        @commands.Cog.listener()
        async def on_ready(self):
            await load()

    return bot.add_cog(Cog())


@on_ready
async def unawaited_silent_query():
    begin(load(1.5))


@on_ready
async def unawaited_task_of_a_driver():
    begin(driver.query(0.3)).add_done_callback(mark_loaded)


@on_ready
async def unawaited_executor():
    asyncio.get_running_loop().run_in_executor(None, load_blocking)


@on_ready
async def awaited_executor():
    await asyncio.get_running_loop().run_in_executor(None, time.sleep, 0.2)
    await load()


@on_ready
async def timer():
    asyncio.get_running_loop().call_later(0.3, lambda: begin(load()))


@on_ready
async def cursor():
    async for _ in driver.rows():
        await load()


@at_login
async def wait_until_ready():
    await bot.wait_until_ready()
    await load()


def first_run_of_a_loop():
    tasks.loop(seconds=LONG)(load_after_ready).start()


async def load_after_ready():
    await bot.wait_until_ready()
    await load()


def before_loop():
    job = tasks.loop(seconds=LONG)(status)
    job.before_loop(load_after_ready)
    job.start()


@on_ready
async def sleep_then_load():
    await sleep(2)
    await load()


@on_ready
async def restore_with_requests():
    for _ in range(150):
        await bot.get_channel(20).send("restored")
    mark_loaded()


@on_ready
async def restore_with_sleeps():
    for _ in range(150):
        await sleep(0.003)
    mark_loaded()


@on_ready
async def restore_with_long_sleeps():
    for _ in range(2):
        await sleep(0.5)
    mark_loaded()


@on_ready
async def restore_while_running():
    pages = [1, 2, 3]
    running = True
    while running:
        await sleep(0.6)
        running = pages.pop() > 1
        bot.loaded = not running


@on_ready
async def long_load_beside_long_sleeps():
    begin(status_loop(LONG))
    await asyncio.gather(driver.query(3), driver.query(6))
    mark_loaded()


@on_ready
async def request_for_members():
    with contextlib.suppress(asyncio.TimeoutError):
        await asyncio.wait_for(bot.guilds[0].query_members("nobody"), 0.5)
    await load()


def slow_login():
    bot.add_listener(load, "on_ready")


@on_ready
async def restore_in_an_endless_loop():
    while True:
        for _ in range(30):
            await sleep(0.01)
        mark_loaded()
        await sleep(LONG)


@on_ready
async def polling():
    end = time.monotonic() + 0.3
    while time.monotonic() < end:
        await sleep(0.05)
    await load()


async def poll_slowly():
    await bot.wait_until_ready()
    end = time.monotonic() + 0.3
    while time.monotonic() < end:
        await sleep(0.5)


@on_ready
async def polling_in_a_helper():
    await asyncio.wait_for(poll_slowly(), LONG)
    await load()


@on_ready
async def retry():
    attempts = [0, 1]
    while True:
        try:
            1 / attempts.pop(0)
            await load()
            break
        except ZeroDivisionError:
            await sleep(0.5)


@on_ready
async def load_beside_a_status_loop():
    await asyncio.gather(status_loop(0.5), load(0.7))


@on_ready
async def event_that_the_start_sets():
    connected = asyncio.Event()
    begin(driver.query(0.2)).add_done_callback(lambda _: connected.set())
    await connected.wait()
    await load()


# The bots that load nothing.

async def status():
    await driver.query(0.02)


async def status_loop(seconds):
    while True:
        await status()
        await sleep(seconds)


def nothing():
    pass


@on_ready
async def fast_loop():
    await status_loop(0.5)


@on_ready
async def slow_loop():
    await status_loop(LONG)


@at_login
async def until_closed():
    await bot.wait_until_ready()
    while not bot.is_closed():
        await sleep(LONG)
        await status()
        await sleep(LONG)
    await status()


@on_ready
async def while_running():
    while not bot.loaded:
        try:
            await sleep(LONG)
        except asyncio.CancelledError:
            break
    print("stopped", file=sys.stderr)


@on_ready
async def timer_for_the_log():
    asyncio.get_running_loop().call_later(20, print, "still here")
    await sleep(20)


@on_ready
async def cancelled_timer():
    asyncio.get_running_loop().call_later(2, print, "too slow").cancel()


async def call_itself():
    await sleep(0.5)
    begin(call_itself())


recursion = on_ready(call_itself)
installed_listener_that_waits = on_ready(driver.wait_on_ready)


def chain_of_timers():
    asyncio.get_running_loop().call_later(0.1, chain_of_timers)


@on_ready
async def sleep_past_the_bound():
    await sleep(3600)
    await load()


def later_runs_of_a_loop():
    @tasks.loop(seconds=0.01)
    async def job():
        await driver.query(LONG if job.current_loop else 0.01)

    job.start()


def loop_between_runs():
    tasks.loop(seconds=LONG)(status).start()


def loop_at_a_time_of_day():
    tasks.loop(time=(datetime.now(timezone.utc) + timedelta(seconds=LONG)).timetz())(load_after_ready).start()


@on_ready
async def reminders():
    async def by_sleep(due):
        await sleep(due - time.time())
        await load()

    async def by_sleep_until(due):
        await discord.utils.sleep_until(datetime.fromtimestamp(due, timezone.utc))
        await load()

    begin(by_sleep(time.time() + LONG))
    begin(by_sleep_until(time.time() + LONG))


@on_ready
async def wait_for():
    await asyncio.gather(bot.wait_for("typing"), bot.wait_for("typing", timeout=LONG))


@on_ready
async def view():
    await discord.ui.View(timeout=LONG).wait()


@on_ready
async def voice_then_load():
    class Voice(discord.VoiceProtocol):
        connect = driver.join_voice

    if discord.__title__ != "pycord":  # it needs more packages even for a protocol of one's own
        data = {"id": "21", "type": 2, "name": "voice", "position": 0, "bitrate": 8000, "user_limit": 0}
        channel = discord.VoiceChannel(state=bot._connection, guild=bot.get_channel(20).guild, data=data)
        await channel.connect(cls=Voice)
    await load()


@on_ready
async def events_and_queues():
    async def consume():
        while True:
            await asyncio.Queue().get()

    await asyncio.wait([begin(asyncio.Event().wait()), begin(consume())])


@on_ready
async def task_group():
    async with asyncio.TaskGroup() as group:
        group.create_task(status_loop(LONG))
        group.create_task(asyncio.Event().wait())


@on_ready
async def subscription():
    async for _ in driver.listen():
        pass


@on_ready
async def queue_in_redis():
    await driver.block(b"BLPOP jobs 0")


@at_login
async def change_stream():
    async for _ in driver.ChangeStream():
        pass


@on_ready
async def server():
    await (await asyncio.start_server(print, "127.0.0.1", 0)).serve_forever()


@on_ready
async def uvicorn():
    from uvicorn import Config, Server

    async def app(scope, receive, send):
        pass

    begin(Server(Config(app, "127.0.0.1", 0, lifespan="off", log_level="critical")).serve())


@on_ready
async def server_in_an_executor():
    server = http.server.HTTPServer(("127.0.0.1", 0), http.server.BaseHTTPRequestHandler)
    try:
        await asyncio.get_running_loop().run_in_executor(None, server.serve_forever, 0.01)
    finally:
        threading.Thread(target=server.shutdown).start()


@on_ready
async def monitor_of_a_driver():
    await driver.connect()


@on_ready
async def service_of_a_library():
    begin(driver.monitor())


# The bot that never finishes loading.

@on_ready
async def endless_query():
    await load(3600)


async def on_message(message):
    say("loaded" if bot.loaded else "not loaded")
    if message.content == "stay":
        return
    bot.logs_in_again = message.content == "again"
    bot.closing = asyncio.current_task()
    await bot.close()


async def run(case):
    global bot
    if os.environ.get("EAGER_TASKS"):
        asyncio.get_running_loop().set_task_factory(asyncio.eager_task_factory)
    kind = commands.AutoShardedBot if case.startswith("sharded") else commands.Bot
    bot = kind(command_prefix="!", intents=discord.Intents.default(), guild_ready_timeout=600)
    bot.loaded = False
    bot.closing = None
    bot.add_listener(on_message)
    if case == "slow_login":
        bot.setup_hook = lambda: sleep(2.1)
    await bot.login("token")
    result = globals()[case]()
    if asyncio.iscoroutine(result):
        await result
    try:
        await bot.connect()
    except RuntimeError:
        if bot.closing is None:  # py-cord closes its session first, and so tries to connect again
            raise
    await bot.closing
    if bot.logs_in_again:
        bot.loaded = False
        bot.clear()
        bot.http.connector = aiohttp.TCPConnector()  # the old one is closed
        async with bot:
            await bot.start("token")
            await bot.closing


for line in sys.stdin:
    asyncio.run(run(line.strip()))
