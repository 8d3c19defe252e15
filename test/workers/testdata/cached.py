"""A bot that dumps its cache, in discord.py or in the fork whose package is its argument. It does as cached.js does."""

import gc
import importlib
import os
import sys

import cachedump
import yarl

lib = importlib.import_module(sys.argv[1])

if cachedump.DISCORD_URL:
    api = cachedump.DISCORD_URL + "/api/v10"
    lib.http.Route.BASE = api
    lib.http.Route.base = api  # its name in py-cord
    lib.gateway.DiscordWebSocket.DEFAULT_GATEWAY = yarl.URL(cachedump.DISCORD_URL).with_scheme("ws")

# "one" or "all": the members that the bot asks for by itself, in place of the library.
ASKS_FOR = os.environ.get("ASKS_FOR")
options = {"chunk_guilds_at_startup": False} if ASKS_FOR else {}
client = lib.Client(intents=lib.Intents._from_value(cachedump.INTENTS), **options)


@client.event
async def on_connect():
    """Keeps nextcord from registering commands."""


@client.event
async def on_ready():
    if ASKS_FOR:
        guild_id, user_id = map(int, os.environ["FETCH"].split("/"))
        guild = client.get_guild(guild_id)
        await (guild.chunk() if ASKS_FOR == "all" else guild.query_members(user_ids=[user_id]))
    cachedump.record_ready()


async def fetch_roles(guild_id, user_id):
    guild = client.get_guild(int(guild_id))
    member = guild.get_member(int(user_id)) or await guild.fetch_member(int(user_id))
    return str([role.id for role in member.roles])


@client.event
async def on_interaction(interaction):
    if interaction.data["name"] == "dump":
        gc.collect()  # the library keeps a user as long as anything refers to it
        fetch = os.environ["FETCH"]
        cachedump.write({
            "fetched": await fetch_roles(*fetch.split("/")) if fetch else None,
            "guilds": list(client.guilds),
            "users": list(client.users),
            "emojis": list(client.emojis),
            "stickers": list(client.stickers),
            "private_channels": list(client.private_channels),
            "messages": list(client.cached_messages),
        })
    await interaction.response.send_message(cachedump.ANSWER)


client.run(os.environ["DISCORD_TOKEN"])
