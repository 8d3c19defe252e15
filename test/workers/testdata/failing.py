"""A bot with a command for each kind of request. It appends to the file CALLS whether the request has succeeded."""

import io
import os
from typing import Any

import aiohttp
import discord
import yarl

if api := os.environ.get("DISCORD_API"):
    discord.http.Route.BASE = api + "/v10"
    discord.gateway.DiscordWebSocket.DEFAULT_GATEWAY = yarl.URL(api).origin().with_scheme("ws")

aiohttp.client.DEFAULT_TIMEOUT = aiohttp.ClientTimeout(total=10)  # in place of five minutes
client = discord.Client(intents=discord.Intents(guilds=True))
# The message that is edited, and reacted to.
messages: list[discord.Message] = []


def record(kind: str, detail: str = "") -> None:
    with open(os.environ["CALLS"], "a") as calls:
        calls.write(f"{os.getpid()} 0 {kind} 0 [{detail}]\n")


async def run(command: str, interaction: Any) -> None:
    text = str(interaction.id)
    if command == "prepare":
        messages.append(await interaction.channel.send("prepared"))
    elif command == "read":
        await client.fetch_channel(interaction.channel_id)
    elif command == "send":
        await interaction.channel.send(text)
    elif command == "upload":
        await interaction.channel.send(text, file=discord.File(io.BytesIO(b"a file"), "a.txt"))
    elif command == "edit":
        await messages[0].edit(content=text)
    elif command == "react":
        await messages[0].add_reaction("👍")
    elif command == "role":
        await interaction.guild.create_role(name=text)
    elif command == "reply":
        await interaction.response.send_message(text)
    elif command == "edit-reply":
        await interaction.edit_original_response(content=text)
    elif command == "follow-up":
        await interaction.followup.send(text)


@client.event
async def on_interaction(interaction: Any) -> None:
    command = interaction.data["name"]
    if command != "reply":
        await interaction.response.send_message("begun")
    try:
        await run(command, interaction)
        record("outcome", "succeeded")
    except Exception as error:
        record("outcome", f"failed: {type(error).__name__}")


@client.event
async def on_ready() -> None:
    record("ready")


client.run(os.environ["DISCORD_TOKEN"])
