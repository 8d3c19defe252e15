"""The bot of test_addon.py. It prints what its listeners see, and its arguments choose among ways to write a bot.

LIBRARY names the package, and EVENT_LOOP a module to install, such as uvloop.
"""

import asyncio
import importlib
import os
import signal
import sqlite3
import sys
import threading

import aiohttp

discord = importlib.import_module(os.environ.get("LIBRARY", "discord"))
commands = importlib.import_module(discord.__name__ + ".ext.commands")
tasks = importlib.import_module(discord.__name__ + ".ext.tasks")
if os.environ.get("EVENT_LOOP"):
    importlib.import_module(os.environ["EVENT_LOOP"]).install()
asyncio.set_event_loop(asyncio.new_event_loop())  # the forks ask for one


def say(*words):
    os.write(1, " ".join(map(str, words)).encode() + b"\n")


async def resolve_loopback(connector, host, *args, resolve=aiohttp.TCPConnector._resolve_host, **kwargs):
    if host == "127.0.0.1":
        return await resolve(connector, host, *args, **kwargs)
    say("lookup", host)
    raise OSError("the test reaches loopback alone")


# Not socket.getaddrinfo, which uvloop and aiodns don't call.
aiohttp.TCPConnector._resolve_host = resolve_loopback

intents = discord.Intents.default()
intents.members = intents.message_content = True
# With this timeout the bot gets ready only if the add-on ends the wait for guilds.
options = {"command_prefix": "!", "intents": intents, "guild_ready_timeout": 600, "enable_debug_events": True}
bot = commands.AutoShardedBot(**options) if "sharded" in sys.argv else commands.Bot(**options)


@tasks.loop(hours=1)
async def hourly():
    say("loop")


async def after_ready():
    await bot.wait_until_ready()
    say("waited")


@bot.listen()
async def on_connect():
    if "background" in sys.argv:
        hourly.start()
        bot.waiter = asyncio.create_task(after_ready())
    if "loop-handler" in sys.argv:
        asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, say, "signal")
    if "handler" in sys.argv:
        signal.signal(signal.SIGTERM, lambda *_: say("signal"))


@bot.listen()
async def on_ready():
    if "database" in sys.argv:
        sqlite3.connect("bot.db").close()
    say("ready")


@bot.listen()
async def on_socket_raw_receive(frame):
    if "botnode" in frame.lower() or "UNKNOWN" in frame:
        say("frame", frame)


@bot.listen()
async def on_message(message):
    if message.content == "!fail":
        raise ValueError("on purpose")
    if not message.content.startswith("!"):
        say("message", message.content, getattr(bot, "botnode_event_key", None))


@bot.listen()
async def on_message_edit(before, after):
    say("edit", before.content, after.content)


@bot.listen()
async def on_member_update(before, after):
    say("member", before.nick, after.nick, after.name, "cached" if after is after.guild.get_member(9) else "copy")


@bot.listen()
async def on_guild_join(guild):
    say("joined", bot.botnode_event_key)


@bot.listen()
async def on_guild_remove(guild):
    say("left", bot.botnode_event_key)


class Buttons(discord.ui.View):
    @discord.ui.button(label="press", custom_id="press")
    async def press(self, first, second):
        interaction = first if hasattr(first, "response") else second  # the forks have the button first
        await interaction.response.defer()
        await interaction.followup.send("pressed")


@bot.command()
async def ping(ctx):
    bot.answer = asyncio.create_task(ctx.send("pong"))  # not awaited


@bot.command()
async def view(ctx):
    bot.add_view(Buttons(timeout=None))
    hourly.start()
    await ctx.send("press", view=Buttons(timeout=600))


@bot.command()
async def ask(ctx):
    await bot.wait_for("message")
    await ctx.send("thanks")


@bot.command()
async def throw(ctx):
    raise ValueError("on purpose")


@bot.command()
async def foreign(ctx):
    async with aiohttp.ClientSession() as session:
        for route, headers in ("/webhooks/1/token", {}), ("/users/@me", {"Authorization": "Bearer x"}):
            try:
                await session.post("https://discord.com/api/v10" + route, headers=headers)
            except aiohttp.ClientConnectorError:
                pass


@bot.command()
async def block(ctx):
    say("blocked")
    threading.Event().wait()


@bot.command()
async def close(ctx):
    await bot.close()


bot.run("a token from a file")
