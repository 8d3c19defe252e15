"""The bot of community.js, in discord.py."""

import asyncio
import datetime
import os
import pathlib
import time

import discord
import yarl
from discord import app_commands, ui

if api := os.environ.get("DISCORD_API"):
    discord.http.Route.BASE = api + "/v10"
    discord.gateway.DiscordWebSocket.DEFAULT_GATEWAY = yarl.URL(api).origin().with_scheme("ws")


class ShardedClient(discord.AutoShardedClient):
    async def before_identify_hook(self, shard_id, *, initial=False):
        pass  # the simulator has no limit


intents = discord.Intents(guilds=True, guild_messages=True, message_content=True)
if shards := os.environ.get("SHARD_COUNT"):
    bot = ShardedClient(intents=intents, guild_ready_timeout=0.2, shard_count=int(shards))
else:
    bot = discord.Client(intents=intents, guild_ready_timeout=0.2)
tree = app_commands.CommandTree(bot)
asking = set()  # the members whose question is being answered
chat_times = {}


def record(kind, id="[]"):
    with open(os.environ["CALLS"], "a") as calls:
        calls.write(f"{os.getpid()} {time.time_ns() // 1000} {kind} 0 {id}\n")


def pay(id):
    """Returns the confirmation."""
    record("payment", id)
    return f"paid {id}"


async def ask(member, id):
    """Returns the answer to a question, or its refusal."""
    if member in asking:
        return f"refused {id}"
    asking.add(member)
    for _ in range(3):  # one long sleep would count as no work
        await asyncio.sleep(1)
    asking.remove(member)
    return f"answer {id}"


async def filter_spam(message):
    now = time.monotonic()
    recent = [at for at in [*chat_times.get(message.author.id, ()), now] if now - at < 5]
    chat_times[message.author.id] = recent
    if len(recent) > 4:
        await message.author.timeout(datetime.timedelta(minutes=1))
    record("filtered", message.id)


def count(number):
    """The game goes on from a wrong number."""
    file = pathlib.Path(os.environ["CALLS"] + ".count")
    last = int(file.read_text()) if file.exists() else 0
    file.write_text(number)
    record("counted" if int(number) == last + 1 else "blamed", number)


class Shop(ui.View):
    def __init__(self):
        super().__init__(timeout=None)

    @ui.button(label="pay", custom_id="pay")
    async def pay(self, click, _):
        await click.response.send_message(pay(click.id))


class Application(ui.Modal, title="application"):
    text = ui.TextInput(label="text", custom_id="text", style=discord.TextStyle.paragraph)

    async def on_submit(self, form):
        record("applied", form.id)
        await form.response.send_message("thanks")


@bot.event
async def on_message(message):
    word, _, argument = message.content.partition(" ")
    send = message.channel.send
    match "" if message.author.bot else word:
        case "!ping":
            await send(f"pong {argument}")
        case "!pay":
            await send(pay(message.id))
        case "!ask":
            await send(await ask(message.author.id, message.id))
        case "!shop":
            await send("shop", view=Shop())
        case "!clear":
            await message.channel.purge(limit=3 + 1)  # with the command
            await send(f"cleared {message.id}")
        case "line":
            record("line", argument)
        case "chat":
            await filter_spam(message)
        case "count":
            count(argument)


@tree.command(name="pay")
async def pay_command(interaction: discord.Interaction):
    await interaction.response.send_message(pay(interaction.id))


@tree.command()
async def clear(interaction: discord.Interaction):
    await interaction.channel.purge(limit=3)
    await interaction.response.send_message(f"cleared {interaction.id}", ephemeral=True)


@tree.command(name="ask")
async def ask_command(interaction: discord.Interaction):
    await interaction.response.defer()
    await interaction.edit_original_response(content=await ask(interaction.user.id, interaction.id))


@tree.command()
async def profile(interaction: discord.Interaction, private: bool = False):
    await interaction.response.send_message(f"profile {interaction.id}", ephemeral=private)


@tree.command()
async def apply(interaction: discord.Interaction):
    await interaction.response.send_modal(Application(custom_id=f"form-{interaction.id}"))
    record("opened", interaction.id)


@bot.event
async def setup_hook():
    bot.add_view(Shop())


@bot.event
async def on_ready():
    record("ready")


record("started")
while os.path.exists("hold-start.log"):
    time.sleep(0.02)
bot.run(os.environ["DISCORD_TOKEN"])
