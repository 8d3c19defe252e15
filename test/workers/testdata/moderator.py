"""The bot of moderator.js, in discord.py."""

import os
import time

import discord
import yarl
from discord.ext import commands
from discord.utils import get

if api := os.environ.get("DISCORD_API"):
    discord.http.Route.BASE = api + "/v10"
    discord.gateway.DiscordWebSocket.DEFAULT_GATEWAY = yarl.URL(api).origin().with_scheme("ws")

intents = discord.Intents(guilds=True, members=True, guild_messages=True, message_content=True)
bot = commands.Bot("!", intents=intents, guild_ready_timeout=0.2)


def record(kind, id="[]"):
    with open(os.environ["CALLS"], "a") as calls:
        calls.write(f"{os.getpid()} {time.time_ns() // 1000} {kind} 0 {id}\n")


async def open_ticket(guild):
    created = await guild.create_text_channel("ticket")
    for permission in ("view_channel", "send_messages"):
        channel = guild.get_channel(created.id)
        overwrite = channel.overwrites_for(guild.default_role)
        overwrite.update(**{permission: False})
        await channel.set_permissions(guild.default_role, overwrite=overwrite)
    helper = await guild.create_role(name="helper")
    if not guild.get_role(helper.id):
        record("stale")
    record("opened", created.id)


@bot.command()
async def ping(ctx, id):
    await ctx.send(f"pong {id}")


@bot.command()
async def ticket(ctx):
    async for _ in ctx.channel.history():
        pass
    await open_ticket(ctx.guild)


@bot.command()
async def role(ctx, name):
    await ctx.author.add_roles(get(ctx.guild.roles, name=name), atomic=False)
    await ctx.guild.query_members(user_ids=[ctx.author.id])
    record("given", name)


@bot.tree.command()
async def swap(interaction: discord.Interaction):
    await interaction.response.defer()
    guild = interaction.guild
    member = guild.get_member(interaction.user.id)
    await member.add_roles(get(guild.roles, name="a"), atomic=False)
    await member.remove_roles(get(guild.roles, name="b"), atomic=False)
    await interaction.edit_original_response(content="swapped")


@bot.event
async def on_member_update(before, after):
    for gained in set(after.roles) - set(before.roles):
        record("gained", gained.name)


@bot.event
async def on_ready():
    record("ready")
    if os.path.exists("ticket-at-start.log"):
        await open_ticket(bot.guilds[0])


record("started")
while os.path.exists("hold-start.log"):
    time.sleep(0.02)
bot.run(os.environ["DISCORD_TOKEN"])
