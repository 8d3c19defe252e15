"""An ordinary discord.py bot, which does what talk.js does."""

import asyncio
import os
import time

import discord
import yarl
from aiohttp import web
from discord import Interaction, ui
from discord.ext import tasks

VERSION = "version 1"
TIMEOUT = 300

if api := os.environ.get("DISCORD_API"):
    discord.http.Route.BASE = api + "/v10"
    discord.gateway.DiscordWebSocket.DEFAULT_GATEWAY = yarl.URL(api).origin().with_scheme("ws")

collecting: set[int] = set()  # the channels whose buttons a timed view answers
games: dict[int, int] = {}  # the score of each channel's game
queues: dict[int, list[str]] = {}  # by guild
background: list[asyncio.Task] = []


def record(kind: str, text: str) -> None:
    with open(os.environ["CALLS"], "a") as calls:
        calls.write(f"{os.getpid()} {time.time_ns() // 1000} {kind} 0 {text}\n")


@tasks.loop(seconds=0.1)
async def tick() -> None:
    record("tick", VERSION)


async def home(_: web.Request) -> web.Response:
    return web.Response(text=VERSION)


class Bot(discord.Client):
    async def setup_hook(self) -> None:
        self.add_view(Panel(timeout=None))
        app = web.Application()
        app.router.add_get("/", home)
        runner = web.AppRunner(app)
        await runner.setup()
        await web.TCPSite(runner, "127.0.0.1", 8080).start()
        tick.start()

    async def on_ready(self) -> None:
        record("ready", VERSION)

    async def on_message(self, m: discord.Message) -> None:
        if not m.author.bot:
            record("store", f"points for {m.content}")

    async def on_interaction(self, click: Interaction) -> None:
        if click.type != discord.InteractionType.component or click.data["custom_id"] == "role":
            return
        if click.channel_id in games:
            games[click.channel_id] += 1
            record("store", f"score {games[click.channel_id]}")
            await click.response.edit_message(content=f"score {games[click.channel_id]}")
        elif click.channel_id not in collecting:
            await click.response.send_message("expired", ephemeral=True)


class Panel(ui.View):
    @ui.button(label="role", custom_id="role")
    async def role(self, click: Interaction, _: ui.Button) -> None:
        record("store", "role")
        await click.response.send_message("role given", ephemeral=True)


class Pages(ui.View):
    page = 1

    @ui.button(label="next")
    async def turn(self, click: Interaction, _: ui.Button) -> None:
        self.page += 1
        await click.response.edit_message(content=f"page {self.page}")


class Confirm(ui.View):
    @ui.button(label="confirm")
    async def confirm(self, click: Interaction, _: ui.Button) -> None:
        self.click = click
        self.stop()


class Form(ui.Modal, title="form"):
    name = ui.TextInput(label="Name", custom_id="name")

    async def on_submit(self, submitted: Interaction) -> None:
        self.submitted = submitted


class Player(discord.VoiceProtocol):
    async def connect(self, **_: object) -> None:
        self.token: asyncio.Future[str] = asyncio.Future()
        await self.channel.guild.change_voice_state(channel=self.channel)

    async def on_voice_state_update(self, data: dict) -> None:
        pass

    async def on_voice_server_update(self, data: dict) -> None:
        self.token.set_result(data["token"])

    async def disconnect(self, *, force: bool = False) -> None:
        await self.channel.guild.change_voice_state(channel=None)
        self.cleanup()

    async def play(self, songs: list[str], channel: discord.TextChannel) -> None:
        reader, writer = await asyncio.open_connection(*os.environ["VOICE"].split(":"))
        writer.write(f"{await self.token}\n".encode())
        while songs:
            writer.write(f"{songs[0]}\n".encode())
            await channel.send(f"playing {songs[0]}")
            await reader.readline()
            songs.pop(0)
        writer.close()
        await self.disconnect()
        await channel.send("queue ended")


bot = Bot(guild_ready_timeout=0.5, intents=discord.Intents(
    guilds=True, members=True, voice_states=True, guild_messages=True, guild_reactions=True, message_content=True,
))
tree = discord.app_commands.CommandTree(bot)


@tree.command()
async def version(i: Interaction) -> None:
    await i.response.send_message(VERSION)


@tree.command()
async def panel(i: Interaction) -> None:
    await i.response.send_message("panel", view=Panel(timeout=None).add_item(ui.Button(label="outdated")))


@tree.command()
async def pages(i: Interaction) -> None:
    collecting.add(i.channel_id)
    await i.response.send_message("page 1", view=Pages(timeout=TIMEOUT))


@tree.command()
async def buy(i: Interaction) -> None:
    record("store", "charged")
    collecting.add(i.channel_id)
    view = Confirm(timeout=TIMEOUT)
    await i.response.send_message("charged", view=view, ephemeral=True)
    await view.wait()
    record("store", "delivered")
    await view.click.response.edit_message(content="delivered", view=None)


@tree.command()
async def form(i: Interaction) -> None:
    modal = Form(timeout=TIMEOUT, custom_id=f"form-{i.channel_id}")
    await i.response.send_modal(modal)
    await modal.wait()
    record("store", modal.name.value)
    await modal.submitted.response.send_message(f"hello {modal.name.value}")


@tree.command()
async def quiz(i: Interaction) -> None:
    answers = []
    await i.response.send_message("quiz")
    for n in (1, 2, 3):
        await i.channel.send(f"question {n}")
        m = await bot.wait_for("message", check=lambda m: (m.author, m.channel) == (i.user, i.channel), timeout=TIMEOUT)
        answers.append(m.content)
    record("store", " ".join(answers))
    await i.channel.send(f"answers {' '.join(answers)}")


@tree.command()
async def game(i: Interaction) -> None:
    games[i.channel_id] = 0
    await i.response.send_message("score 0", view=ui.View(timeout=None).add_item(ui.Button(label="hit")))


@tree.command()
async def vote(i: Interaction) -> None:
    await i.response.send_message("vote")
    message = await i.channel.send("votes 0")
    for n in (1, 2, 3):
        await bot.wait_for("reaction_add", check=lambda r, _: r.message.id == message.id, timeout=TIMEOUT)
        await message.edit(content=f"votes {n}")
    record("store", "votes 3")


@tree.command()
async def remind(i: Interaction, text: str) -> None:
    async def later() -> None:
        await asyncio.sleep(int(text) / 1000 - time.time())
        record("store", "reminded")
        await i.channel.send("reminder")

    await i.response.send_message("noted")  # first, since the reminder may be due already
    background.append(asyncio.create_task(later()))


@tree.command()
async def play(i: Interaction, text: str) -> None:
    songs = queues.setdefault(i.guild_id, [])
    songs.append(text)
    await i.response.send_message(f"queued at {len(songs)}")
    if not i.guild.voice_client:
        player = await i.guild.voice_channels[0].connect(cls=Player)
        background.append(asyncio.create_task(player.play(songs, i.channel)))


bot.run(os.environ["DISCORD_TOKEN"])
