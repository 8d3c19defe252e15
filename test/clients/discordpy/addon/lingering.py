"""The bot of test_linger.py. Its arguments are a port, and the coroutines below that it starts with."""

import asyncio
import http.server
import os
import sys
import threading
from asyncio import sleep
from datetime import datetime, timedelta, timezone

import discord
from aiohttp import web
from discord.ext import commands, tasks

TICK = 0.05
ADDRESS = ("127.0.0.1", int(sys.argv[1]))

intents = discord.Intents.default()
intents.message_content = True
bot = commands.Bot("!", intents=intents)
ticks, kept = [], []


def say(*words):
    os.write(1, " ".join(map(str, words)).encode() + b"\n")


def tick():
    ticks.append(1)


class Standing(commands.Cog):
    async def cog_load(self):
        self.job.start()

    async def cog_unload(self):
        self.job.cancel()

    @tasks.loop(seconds=TICK)
    async def job(self):
        tick()

    @commands.Cog.listener()
    async def on_message(self, message):
        if not message.content.startswith("!"):
            say("standing", message.content)


async def cog():
    await bot.add_cog(Standing())


async def sleeper():
    while True:
        async with bot.lock:
            await sleep(TICK)
            tick()


async def gathered():
    while True:
        tick()
        await discord.utils.sleep_until(datetime.now(timezone.utc) + timedelta(seconds=TICK))


async def timer():
    tick()
    bot.loop.call_later(TICK, lambda: kept.append(asyncio.create_task(timer())))


async def between_timers():
    await bot.loop.create_future()  # stands for the job's work
    bot.loop.call_later(TICK, lambda: kept.append(asyncio.create_task(between_timers())))


async def apscheduler():
    from apscheduler.schedulers.asyncio import AsyncIOScheduler
    bot.scheduler = AsyncIOScheduler(timezone="UTC")
    bot.scheduler.add_job(tick, "interval", seconds=TICK)
    bot.scheduler.start()


async def saver():
    async def save():
        say("saved")

    bot.saver = tasks.loop(count=1)(sleeper)
    bot.saver.after_loop(save)
    bot.saver.start()


async def consumer():
    while True:
        say("consumed", (await bot.wait_for("message")).content)
        await sleep(0)


async def answer(path):
    if path == "/slow":
        say("request")
        while not bot.released:
            await sleep(TICK)


async def aiohttp():
    async def handle(request):
        await answer(request.path)
        return web.Response()

    runner = web.ServerRunner(web.Server(handle))
    await runner.setup()
    await web.TCPSite(runner, *ADDRESS).start()
    await asyncio.Event().wait()


async def uvicorn():
    from uvicorn import Config, Server

    async def app(scope, receive, send):
        await answer(scope["path"])
        await send({"type": "http.response.start", "status": 200, "headers": [(b"content-length", b"0")]})
        await send({"type": "http.response.body"})

    await Server(Config(app, *ADDRESS, lifespan="off", access_log=False, timeout_keep_alive=600)).serve()


async def streams():
    async def handle(reader, writer):
        await reader.readuntil(b"\r\n\r\n")
        writer.write(b"HTTP/1.0 200 OK\r\n\r\n")
        writer.close()

    await (await asyncio.start_server(handle, *ADDRESS)).serve_forever()


async def http_server():
    server = http.server.HTTPServer(ADDRESS, http.server.BaseHTTPRequestHandler)
    threading.Thread(target=lambda: server.serve_forever()).start()


async def flask():
    from flask import Flask
    sys.stdout = sys.stderr
    threading.Thread(target=lambda: Flask("bot").run(*ADDRESS, load_dotenv=False)).start()


@bot.command()
async def begin(ctx, name):
    kept.append(asyncio.create_task(globals()[name]()))


@bot.command()
async def count(ctx, periods: int):
    await sleep(periods * TICK)
    say(len(ticks))


@bot.command()
async def release(ctx):
    async with bot.lock:
        bot.released = True
        say("released")


@bot.command()
async def reload(ctx):
    await bot.remove_cog("Standing")
    await cog()


@bot.command()
async def callback(ctx):
    async def once():
        await sleep(TICK)
        bot.loop.call_later(TICK, lambda: say("called back"))

    threading.Thread(target=asyncio.run_coroutine_threadsafe, args=(once(), bot.loop)).start()


@bot.command()
async def schedule(ctx):
    bot.scheduler.add_job(say, args=["scheduled"], misfire_grace_time=None)


@bot.command()
async def ask(ctx):
    say("answer", (await bot.wait_for("message", check=lambda m: m.content == "yes")).content)


@bot.command()
async def collect(ctx):
    async def on_message(message):
        bot.remove_listener(on_message)
        await ctx.send("collected")
        await sleep(600)

    bot.add_listener(on_message)


@bot.command()
async def menus(ctx):
    for timeout in (600, None):
        await ctx.send("menu", view=discord.ui.View(timeout=timeout).add_item(discord.ui.Button(label="a")))


@bot.command()
async def remind(ctx):
    bot.loop.call_later(600, tick)
    Standing().job.start()


class Voice(discord.VoiceProtocol):
    async def on_voice_state_update(self, data):
        say("voice state", data["session_id"])

    async def on_voice_server_update(self, data):
        say("voice server", data["session_id"])


@bot.command()
async def join(ctx):
    bot._connection._add_voice_client(ctx.guild.id, Voice(bot, ctx.channel))


async def main():
    bot.lock = asyncio.Lock()
    bot.released = False
    discord.utils.setup_logging()
    async with bot:
        kept.extend(asyncio.create_task(globals()[name]()) for name in sys.argv[2:])
        if "gathered" in sys.argv:
            await asyncio.gather(bot.start("token"), *kept)
        else:  # a main that waits in gather counts as a job itself
            await bot.start("token")


asyncio.run(main())
