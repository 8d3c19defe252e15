"""The bot of waiting.js, in discord.py."""

import asyncio
import functools
import os
import time

import discord

bot = discord.Client(intents=discord.Intents(guilds=True, members=True, guild_messages=True, message_content=True))
tree = discord.app_commands.CommandTree(bot)


def record(kind, text="[]"):
    with open(os.environ["CALLS"], "a") as calls:
        calls.write(f"{os.getpid()} {time.time_ns() // 1000} {kind} 0 {text}\n")


async def held(who=os.getpid()):
    while os.path.exists(f"hold-{who}.log"):
        await asyncio.sleep(0.02)


async def pause(interaction):
    record("paused", interaction.id)
    await held()


async def think(interaction):
    await interaction.response.defer()
    await pause(interaction)
    await interaction.edit_original_response(content="real answer")


async def serve_queue():
    while True:
        work = await bot.queue.get()
        await work()


class Button(discord.ui.Button):
    def __init__(self, id):
        super().__init__(label=id, custom_id=id)

    async def callback(self, interaction):
        await interaction.response.send_message("real answer")


@tree.command()
async def silent(interaction):
    await pause(interaction)
    await interaction.response.send_message("real answer")


@tree.command()
async def thinking(interaction):
    await think(interaction)


@tree.command()
async def unawaited(interaction):
    bot.queue.put_nowait(functools.partial(think, interaction))


@tree.command()
async def replied(interaction):
    await interaction.response.send_message("real answer")
    await pause(interaction)


@tree.command()
async def edited(interaction):
    await interaction.response.defer()
    await interaction.edit_original_response(content="real answer")
    await pause(interaction)


@tree.command()
async def keyed(interaction):
    record("key", bot.botnode_event_key)
    await think(interaction)


@tree.command()
async def menu(interaction):
    view = discord.ui.View().add_item(Button("collected")).add_item(Button("persistent"))
    await interaction.response.send_message("menu", view=view)
    record("collects")


@tree.command()
async def letters(interaction):
    await interaction.response.send_message("queued")
    for n in range(1, 11):
        bot.queue.put_nowait(functools.partial(interaction.channel.send, f"letter {n}."))


@bot.event
async def on_message(m):
    if m.content.startswith("!ping"):
        await m.channel.send(f"pong {m.content[6:]}")


@bot.event
async def setup_hook():
    await held("start")
    bot.add_view(discord.ui.View(timeout=None).add_item(Button("persistent")))
    bot.queue = asyncio.Queue()
    bot.server = asyncio.create_task(serve_queue())


@bot.event
async def on_ready():
    record("ready")


record("started")
bot.run(os.environ["DISCORD_TOKEN"])
