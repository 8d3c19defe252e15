"""The bots of kinds.js, in discord.py."""

import asyncio
import json
import os
import pathlib
import sys
import time

import discord
import yarl
from discord.ext import commands

import shop

if api := os.environ.get("DISCORD_API"):
    discord.http.Route.BASE = api + "/v10"
    discord.gateway.DiscordWebSocket.DEFAULT_GATEWAY = yarl.URL(api).origin().with_scheme("ws")

KIND, CALLS, SETUP = os.environ["KIND"], pathlib.Path(os.environ["CALLS"]), "setup" in sys.argv
intents = discord.Intents(guilds=True, guild_messages=True, message_content=True)
bot = commands.Bot("!", intents=intents, guild_ready_timeout=0.2)
settings = json.loads(pathlib.Path("settings.json").read_text()) if "settings" in KIND or "saves" in KIND else []


def record(kind):
    with CALLS.open("a") as calls:
        calls.write(f"{os.getpid()} {time.time_ns() // 1000} {kind} 0 []\n")


def save():
    pathlib.Path(f"{os.getpid()}.tmp").write_text(json.dumps(settings))
    os.replace(f"{os.getpid()}.tmp", "settings.json")


async def held(who=os.getpid()):
    while os.path.exists(f"hold-{who}.log"):
        await asyncio.sleep(0.02)


class Commands(commands.Cog):
    @commands.command()
    async def ping(self, ctx, id):
        await ctx.send(f"pong {id} {os.getpid()}")

    @commands.command()
    async def set(self, ctx, key):
        settings.append(key)
        if "settings" in KIND:
            save()
        await ctx.send(f"set {key}")

    @commands.command()
    async def bet(self, ctx):
        record("charge")
        view = discord.ui.View().add_item(discord.ui.Button(label="Draw"))
        await ctx.send("card", view=view)
        record("waits")
        await view.wait()

    @commands.command()
    async def form(self, ctx):
        for field in ("name", "age", "town"):
            await ctx.send(f"{field}?")
            answer = bot.wait_for("message", check=lambda a: not a.author.bot and a.content[0] != "!")
            record("waits")
            record(f"{field}={(await answer).content}")

    @commands.command()
    async def rows(self, ctx):
        for row in (1, 2, 3, 4):
            if f"marked{row}" in CALLS.read_text():
                continue
            await ctx.send(f"row {row}")
            record(f"marked{row}")
            if row == 2:
                await held()

    @commands.command()
    async def slow(self, ctx):
        record("charge")
        await held()
        await ctx.send("done")

    @commands.command()
    async def restart(self, ctx):
        await ctx.send("restarting")
        sys.exit(0)

    @commands.command()
    async def logout(self, ctx):
        await bot.close()

    @commands.command()
    async def fail(self, ctx):
        record("charge")
        sys.exit(1)

    @commands.command()
    async def block(self, ctx):
        record("charge")
        time.sleep(70)
        await ctx.send("done")

    @commands.command()
    async def oversized(self, ctx):
        await bot.change_presence(activity=discord.Game("a" * 5000))
        await asyncio.sleep(0.5)
        record("sent")

    @commands.command()
    async def presences(self, ctx):
        bot.changes = asyncio.gather(*(bot.change_presence(activity=discord.Game(f"game {i}")) for i in range(200)))
        await asyncio.sleep(0.5)
        record("sent")

    @commands.command()
    async def prints(self, ctx):
        for i in range(100_000):
            print("line", i)
        print("a" * (4 << 20))
        record("sent")

    @commands.command()
    async def greet(self, ctx):
        route = discord.http.Route("POST", f"/channels/{ctx.channel.id}/messages")
        message = {"content": "welcome", "nonce": "1454800000000004096", "enforce_nonce": True}
        await bot.http.request(route, json=message)
        record("greeted")


class Saver(commands.Cog):
    async def cog_unload(self):
        if KIND == "saves-after-goodbye":
            await bot.guilds[0].text_channels[0].send("goodbye")
        save()


async def tick():
    while True:
        record("tick")
        await asyncio.sleep(0.01)


@bot.event
async def setup_hook():
    await held("start")
    if not SETUP or KIND == "setup-with-listeners":
        await bot.add_cog(Commands())
        bot.add_listener(shop.on_message)
        bot.tree.add_command(shop.pay)
    if KIND in ("saves-in-handler", "saves-after-goodbye"):
        await bot.add_cog(Saver())
    if KIND == "port":
        try:
            bot.server = await asyncio.start_server(lambda _, writer: writer.close(), "127.0.0.1", 8080)
        except OSError:
            record("no-port")


@bot.event
async def on_ready():
    if SETUP:
        await asyncio.sleep(2.5)  # longer than the add-on waits for on_ready
        await bot.close()
        return
    record("ready")
    if KIND == "timer":
        bot.ticks = asyncio.create_task(tick())


record("setup" if SETUP else "started")
bot.run(os.environ["DISCORD_TOKEN"])
if KIND == "saves-at-exit":
    save()
