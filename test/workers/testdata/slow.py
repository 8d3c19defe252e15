"""An ordinary discord.py bot, which does what slow.js does."""

import io
import os
import time
from typing import Any

import discord

BUTTONS = ["update", "public-file", "private", "private-later"]
GUILD_WAIT = 0.5

intents = discord.Intents(guilds=True, members=True, guild_messages=True, message_content=True)
bot = discord.Client(intents=intents, guild_ready_timeout=GUILD_WAIT)
tree = discord.app_commands.CommandTree(bot)


class Buttons(discord.ui.View):
    def __init__(self) -> None:
        super().__init__(timeout=60)
        for name in BUTTONS:
            self.add_item(discord.ui.Button(label=name, custom_id=name))

    @discord.ui.button(label="collected", custom_id="collected")
    async def collected(self, click: discord.Interaction, _: discord.ui.Button) -> None:
        await answer(click, "public")


async def answer(interaction: discord.Interaction, how: str) -> None:
    content, private = f"answer {interaction.id}", "private" in how
    if how == "update":
        await interaction.response.edit_message(content=content)
        return
    message: dict[str, Any] = {"view": Buttons(), "ephemeral": private}
    if "file" in how:
        message["file"] = discord.File(io.BytesIO(content.encode()), "answer.txt")
    if "later" in how:
        await interaction.response.defer(ephemeral=private, thinking=True)
        await interaction.followup.send(content, **message)
    else:
        await interaction.response.send_message(content, **message)


def record(text: str) -> None:
    with open(os.environ["CALLS"], "a") as calls:
        calls.write(f"{os.getpid()} {time.time_ns() // 1000} {text}\n")


async def command(interaction: discord.Interaction, how: str = "") -> None:
    await answer(interaction, how or interaction.data["name"])
    record(f"collects {interaction.id}")


@bot.event
async def on_ready() -> None:
    record("ready 0 []")


@bot.event
async def on_interaction(interaction: discord.Interaction) -> None:
    if (name := interaction.data.get("custom_id")) in BUTTONS:
        await answer(interaction, name)


for command_name in ["public", "private", "public-file", "private-file", "public-later", "either"]:
    tree.command(name=command_name)(command)

time.sleep(max(0, float(os.environ["START_SECONDS"]) - GUILD_WAIT - time.process_time()))
bot.run(os.environ["DISCORD_TOKEN"])
