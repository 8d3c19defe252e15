"""An ordinary bot in the library that LIBRARY names: a fork of discord.py, or discord.py itself.

It answers as slow.py does, and also has a prefix command and a form. While the file "hold" exists, it doesn't log in,
and a command that is "held" stops after its deferral.
"""

import asyncio
import importlib
import io
import os
import pathlib
import time
from typing import Any

LIBRARY = os.environ["LIBRARY"]
PACKAGE = {"discord.py": "discord", "py-cord": "discord"}.get(LIBRARY, LIBRARY)
COMMANDS = ["public", "private", "public-file", "private-file", "public-later"]
BUTTONS = ["update", "public-file", "private", "private-later"]
HOLD = pathlib.Path("hold")
POLL = 0.05

lib: Any = importlib.import_module(PACKAGE)
commands: Any = importlib.import_module(PACKAGE + ".ext.commands")

intents = lib.Intents(guilds=True, members=True, guild_messages=True, message_content=True)
# Without its fallback to names, nextcord drops each command that comes before its on_connect has fetched their ids.
own_options = {"lazy_load_commands": False} if LIBRARY == "nextcord" else {}
bot = commands.Bot(command_prefix="!", intents=intents, **own_options)


def record(kind: str) -> None:
    with open(os.environ["CALLS"], "a") as calls:
        calls.write(f"{os.getpid()} {time.time_ns() // 1000} {kind} 0 []\n")


def buttons() -> Any:
    """Returns a view that answers one of its buttons itself. The others are left to on_interaction."""
    options = {"auto_defer": False} if LIBRARY == "nextcord" else {}
    view = lib.ui.View(timeout=300, **options)
    for name in BUTTONS:
        view.add_item(lib.ui.Button(label=name, custom_id=name))
    collected = lib.ui.Button(label="collected", custom_id="collected")
    collected.callback = lambda click: answer(click, "public")
    view.add_item(collected)
    return view


async def answer(interaction: Any, how: str) -> None:
    content = f"answer {interaction.id}"
    private = "private" in how
    if how == "update":
        await interaction.response.edit_message(content=content)
        return
    message: dict[str, Any] = {"view": buttons(), "ephemeral": private}
    if "file" in how:
        message["file"] = lib.File(io.BytesIO(content.encode()), "answer.txt")
    if "later" in how:
        thinking = {"discord.py": {"thinking": True}, "py-cord": {"invisible": False}}
        await interaction.response.defer(ephemeral=private, **thinking.get(LIBRARY, {"with_message": True}))
        while "held" in how and HOLD.exists():
            await asyncio.sleep(POLL)
        await interaction.followup.send(content, **message)
    else:
        await interaction.response.send_message(content, **message)


class Form(lib.ui.Modal):
    def __init__(self, custom_id: str) -> None:
        field = getattr(lib.ui, "InputText", None) or lib.ui.TextInput
        self.name = field(label="Name", custom_id="name")
        if LIBRARY == "disnake":
            super().__init__(title="form", custom_id=custom_id, components=[self.name])
        else:
            super().__init__(title="form", custom_id=custom_id)
            self.add_item(self.name)

    async def callback(self, submitted: Any) -> None:
        name = submitted.text_values["name"] if LIBRARY == "disnake" else self.name.value
        await submitted.response.send_message(f"hello {name}")

    on_submit = callback  # its name in discord.py


def slash_command(name: str) -> Any:
    register = bot.tree.command if LIBRARY == "discord.py" else bot.slash_command
    return register(name=name, description=name)


def interaction_of(first_argument: Any) -> Any:
    return first_argument.interaction if LIBRARY == "py-cord" else first_argument


def add_command(name: str) -> None:
    @slash_command(name)
    async def command(context) -> None:  # the libraries would read a type here, and each wants its own
        await answer(interaction_of(context), name)


for command_name in COMMANDS:
    add_command(command_name)


@slash_command("either")
async def either(context, how: str) -> None:
    await answer(interaction_of(context), how)


@slash_command("form")
async def form(context) -> None:
    interaction = interaction_of(context)
    await interaction.response.send_modal(Form(f"form-{interaction.channel_id}"))


@bot.command()
async def echo(context: Any, number: int) -> None:
    await context.reply(f"echo {number}")


@bot.listen()
async def on_interaction(interaction: Any) -> None:
    name = interaction.data.get("custom_id")
    if name in BUTTONS:
        await answer(interaction, name)


@bot.listen()
async def on_ready() -> None:
    record("ready")


record("started")
while HOLD.exists():
    time.sleep(POLL)
bot.run(os.environ["DISCORD_TOKEN"])
record("ended")
