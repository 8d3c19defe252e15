"""The bots of starts.js, in discord.py. The buttons of the panel and its tickets are persistent views."""

import asyncio
import itertools
import os
import pathlib
import time

import discord
import yarl
from discord import app_commands, ui
from discord.ext import commands

if api := os.environ.get("DISCORD_API"):
    discord.http.Route.BASE = api + "/v10"
    discord.gateway.DiscordWebSocket.DEFAULT_GATEWAY = yarl.URL(api).origin().with_scheme("ws")

KIND = os.environ["KIND"]
intents = discord.Intents(guilds=True, guild_messages=True, message_content=True)
bot = commands.Bot("!", intents=intents, guild_ready_timeout=0.2)
unloaded = ["ann", "bob", "cat", "lee"]
balances = {}
history = []  # all users share it, as in bots that keep one chat with their model
job_seconds = itertools.cycle((1, 1.5, 2, 2.5, 3))


def record(kind, id="[]"):
    with open(os.environ["CALLS"], "a") as calls:
        calls.write(f"{os.getpid()} {time.time_ns() // 1000} {kind} 0 {id}\n")


def load_account():
    """Returns whether accounts are left."""
    balances[unloaded.pop(0)] = 1000
    return bool(unloaded)


async def while_running():
    running = load_account()
    while running:
        await asyncio.sleep(0.5)
        running = load_account()


async def while_more():
    more = load_account()
    while more:
        await asyncio.sleep(0.5)
        more = load_account()


async def requests():
    while unloaded:
        for _ in range(4):
            await bot.fetch_user(bot.user.id)
        load_account()


async def long_load():
    end = time.monotonic() + 4
    while time.monotonic() < end:
        await bot.fetch_user(bot.user.id)


async def log_timer():
    asyncio.get_running_loop().call_later(20, print, "up for 20 s")


async def abort_timer():
    reading = asyncio.create_task(asyncio.to_thread(pathlib.Path(__file__).read_text))
    asyncio.get_running_loop().call_later(15, lambda: reading.cancel())
    await reading


async def long_sleeps():
    running = True
    while running:
        await asyncio.sleep(20)
        running = bot.is_ready()
    await bot.close()


WHEN_READY = {
    "while-running": while_running,
    "while-more": while_more,
    "requests": requests,
    "long-load": long_load,
    "log-timer": log_timer,
    "abort-timer": abort_timer,
    "long-sleeps": long_sleeps,
}


class Panel(ui.View):
    def __init__(self):
        super().__init__(timeout=None)

    @ui.button(label="open", custom_id="open")
    async def open(self, click, _):
        view = Ticket() if KIND == "panel-with-buttons" else discord.utils.MISSING
        await click.response.send_message("opened", view=view)


class Ticket(ui.View):
    def __init__(self):
        super().__init__(timeout=None)

    @ui.button(label="close", custom_id="close")
    async def close(self, click, _):
        await click.response.send_message("closed")


@bot.command()
async def ping(ctx, id):
    await ctx.send(f"pong {id}")


@bot.tree.command()
async def balance(interaction: discord.Interaction, user: str):
    await interaction.response.send_message(f"balance {balances.get(user, 0)}")


@bot.tree.command()
async def apply(interaction: discord.Interaction):
    await interaction.response.send_modal(ui.Modal(title="form").add_item(ui.TextInput(label="text")))


@bot.command()
async def panel(ctx):
    await ctx.send("panel", view=Panel())


@bot.command()
async def note(ctx, id):
    record("notes", id)
    await ctx.send(f"noted {id}")


async def open_ticket(user):
    """Returns the answer."""
    counter = pathlib.Path("tickets.txt")
    number = int(counter.read_text()) + 1
    await asyncio.sleep(2)
    counter.write_text(str(number))
    return f"ticket {user} {number}"


@bot.command()
async def ticket(ctx, user):
    record("begins", user)
    await ctx.send(await open_ticket(user))


@bot.tree.command(name="ticket")
async def ticket_command(interaction: discord.Interaction, user: str):
    await interaction.response.send_message(await open_ticket(user))


@bot.command()
async def ask(ctx, user):
    record("begins", user)
    history[:] = [user]
    await asyncio.sleep(2)
    await ctx.send(f"ask {user} {','.join(history)}")


@bot.tree.command()
async def work(interaction: discord.Interaction, text: str = ""):
    record("begins", interaction.id)
    seconds = next(job_seconds)
    await interaction.response.defer()
    await asyncio.sleep(seconds)
    await interaction.edit_original_response(content="done")


@work.autocomplete("text")
async def complete(interaction, _):
    record("begins", interaction.id)
    return [app_commands.Choice(name="cake", value="cake")]


@bot.tree.command()
async def render(interaction: discord.Interaction):
    """It blocks the event loop as a computation would, but leaves the processor to the bot that it is compared with."""
    record("begins", interaction.id)
    time.sleep(0.1)
    await interaction.response.send_message("done")


@bot.event
async def setup_hook():
    bot.add_view(Panel())
    bot.add_view(Ticket())


@bot.event
async def on_ready():
    record("ready")
    if KIND in WHEN_READY:
        await WHEN_READY[KIND]()


record("started")
while os.path.exists("hold-start.log"):
    time.sleep(0.02)
bot.run(os.environ["DISCORD_TOKEN"])
