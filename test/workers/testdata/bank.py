"""The bot of bank.js, in discord.py. A ticket's button is a persistent view."""

import asyncio
import collections
import json
import os
import pathlib
import time

import discord
import yarl
from discord import ui
from discord.ext import tasks

if api := os.environ.get("DISCORD_API"):
    discord.http.Route.BASE = api + "/v10"
    discord.gateway.DiscordWebSocket.DEFAULT_GATEWAY = yarl.URL(api).origin().with_scheme("ws")

CONFIG = json.loads(pathlib.Path("config.json").read_text())

intents = discord.Intents(guilds=True, members=True, guild_messages=True, message_content=True)
bot = discord.Client(intents=intents, guild_ready_timeout=0.2)
tree = discord.app_commands.CommandTree(bot)
cache = {}  # the rows of the database, as they were loaded and then changed by this process
running = set()  # a future for each command that ping waits for
background = set()


def record(kind):
    with open(os.environ["CALLS"], "a") as calls:
        calls.write(f"{os.getpid()} {time.time_ns() // 1000} {kind} 0 []\n")


class Database(asyncio.Protocol):
    """All queries share one connection."""

    def connection_made(self, transport):
        self.transport = transport
        self.pending = collections.deque()
        self.unread = b""

    def data_received(self, data):
        *lines, self.unread = (self.unread + data).split(b"\n")
        for line in lines:
            result = self.pending.popleft()
            if not result.cancelled():
                result.set_result(json.loads(line))


def query(*words):
    result = asyncio.get_running_loop().create_future()
    bot.database.pending.append(result)
    bot.database.transport.write(" ".join(map(str, words)).encode() + b"\n")
    return result


def save(key, value):
    cache[key] = value
    return query("SET", key, value)


async def load():
    rows = {}
    for table in ("coins", "ticket", "giveaway"):
        for key in await query("KEYS", f"{table}:"):
            rows[key] = await query("GET", key)
    cache.update(rows)
    for key in rows:
        if key.startswith("ticket:"):
            bot.add_view(Ticket(key.removeprefix("ticket:")))
    end_giveaways.start()
    record("loaded")


@tasks.loop(seconds=0.5)
async def end_giveaways():
    for key, last_day in list(cache.items()):
        if key.startswith("giveaway:") and last_day != 0 and await query("GET", "today") > last_day:
            await save(key, 0)
            await bot.get_channel(int(CONFIG["channel"])).send(f"winner {key.removeprefix('giveaway:')} drawn")


class Ticket(ui.View):
    def __init__(self, number):
        super().__init__(timeout=None)
        button = ui.Button(label=f"close-{number}", custom_id=f"close-{number}")
        button.callback = lambda click: begin(run(click, f"close {number}"))
        self.add_item(button)


class Game(ui.View):
    """The score is in memory until the last move."""

    def __init__(self, number, moves):
        super().__init__(timeout=CONFIG["menu_seconds"])
        self.number = number
        self.moves = moves
        self.score = 0
        button = ui.Button(label=f"hit-{number}", custom_id=f"hit-{number}")
        button.callback = self.hit
        self.add_item(button)

    async def hit(self, click):
        self.score += 1
        if self.score == self.moves:
            self.stop()
            await query("SET", f"prize:{self.number}", self.score)
        await click.response.edit_message(content=f"game {self.number} score {self.score}")


class Form(ui.Modal):
    prize = ui.TextInput(label="Prize", custom_id="name")

    def __init__(self, number):
        super().__init__(title=f"form-{number}", custom_id=f"form-{number}", timeout=CONFIG["menu_seconds"])
        self.number = number

    async def on_submit(self, form):
        await save(f"giveaway:{self.number}", await query("GET", "today"))
        await form.response.send_message(f"giveaway {self.number} done")


class Command:
    def __init__(self, source, verb, number):
        self.source = source
        self.verb = verb
        self.number = number
        self.earlier = list(running)

    async def answer(self, result, **more):
        send = self.source.reply if isinstance(self.source, discord.Message) else self.source.response.send_message
        await send(f"{self.verb} {self.number} {result}", **more)

    async def ping(self):
        await asyncio.gather(*self.earlier)
        await self.answer("pong")

    async def pay(self, payer, recipient):
        """It reads the database at each use."""
        record("pays")
        has = await query("GET", f"bank:{payer}")
        gets = await query("GET", f"bank:{recipient}")
        await self.source.channel.typing()
        await query("SET", f"bank:{payer}", has - 100)
        await query("SET", f"bank:{recipient}", gets + 100)
        record("paid")
        await self.answer("done")

    async def work(self):
        await query("SET", f"work:{self.number}", await query("GET", f"work:{self.number}") + 1)
        await self.answer("done")

    async def balance(self, user):
        await self.answer(cache.get(f"coins:{user}", 0))

    async def deposit(self, user):
        key = f"coins:{user}"
        if key in cache:
            await save(key, cache[key] + 1)
        elif await query("SETNX", key, 1):
            cache[key] = 1
        else:
            raise ValueError(f"{key} must be unique")
        await self.answer("done")

    async def transfer(self, payer, recipient):
        has = cache.get(f"coins:{payer}", 0)
        if has < 1:
            await self.answer("refused")
            return
        gets = cache[f"coins:{recipient}"]
        await asyncio.gather(save(f"coins:{payer}", has - 1), save(f"coins:{recipient}", gets + 1))
        await self.answer("done")

    async def ticket(self):
        await save(f"ticket:{self.number}", 1)
        await self.answer("done", view=Ticket(self.number))

    async def close(self):
        await save(f"ticket:{self.number}", 0)
        await self.answer("done")

    async def giveaway(self):
        await self.source.response.send_modal(Form(self.number))

    async def game(self, moves):
        await self.answer("score 0", view=Game(self.number, int(moves)))


async def run(source, text):
    verb, number, *words = text.split()
    command = Command(source, verb, number)
    ended = asyncio.get_running_loop().create_future()
    running.add(ended)
    try:
        await getattr(command, verb)(*words)
    except Exception:
        record("error")
        raise
    finally:
        running.discard(ended)
        ended.set_result(None)


async def begin(work):
    if os.environ["WORK"] == "awaited":
        await work
        return
    task = asyncio.create_task(work)
    background.add(task)
    task.add_done_callback(background.discard)


@bot.event
async def setup_hook():
    host, port = os.environ["DATABASE"].split(":")
    _, bot.database = await asyncio.get_running_loop().create_connection(Database, host, int(port))


@bot.event
async def on_ready():
    record("ready")
    await begin(load())


@bot.event
async def on_message(message):
    if message.content.startswith("!"):
        await begin(run(message, message.content[1:]))


async def slash_command(interaction: discord.Interaction, text: str = ""):
    await begin(run(interaction, f"{interaction.data['name']} {text or interaction.id}"))


for name in ("ping", "pay", "work", "balance", "deposit", "transfer", "ticket", "giveaway", "game"):
    tree.command(name=name)(slash_command)

record("started")
while os.path.exists("hold-start.log"):
    time.sleep(0.02)
bot.run(os.environ["DISCORD_TOKEN"])
