"""An ordinary discord.py bot, which does what bot.js does."""

import json
import os
import signal
import sys
import time

import discord
import yarl

if api := os.environ.get("DISCORD_API"):
    discord.http.Route.BASE = api + "/v10"
    discord.gateway.DiscordWebSocket.DEFAULT_GATEWAY = yarl.URL(api).origin().with_scheme("ws")

QUIET = "QUIET" in os.environ
calls = open(os.environ["CALLS"], "ab", buffering=0)


def record(kind, guild=None, *details):
    now = time.time_ns() // 1000
    calls.write(f"{os.getpid()} {now} {kind} {guild.id if guild else 0} {json.dumps(details)}\n".encode())


def named(thing):
    return [thing.id, thing.name]


def member(m):
    return [m.id, m.name, sorted(role.name for role in m.roles)]


def message(m):
    return [m.id, getattr(m.channel, "name", None), m.author.name, m.content]


class Bot(discord.Client):
    async def on_ready(self):
        record("ready")

    async def on_error(self, event, *args, **kwargs):
        record("error", None, event, repr(sys.exc_info()[1]))

    async def on_guild_join(self, guild):
        record("guild_join", guild, guild.name)

    async def on_guild_remove(self, guild):
        record("guild_leave", guild, guild.name)

    async def on_guild_channel_create(self, channel):
        record("channel_create", channel.guild, named(channel))

    async def on_guild_channel_delete(self, channel):
        record("channel_delete", channel.guild, named(channel))

    async def on_thread_create(self, thread):
        record("thread_create", thread.guild, named(thread), thread.parent.name)

    async def on_thread_delete(self, thread):
        record("thread_delete", thread.guild, named(thread))

    async def on_guild_role_create(self, role):
        record("role_create", role.guild, named(role))

    async def on_guild_role_delete(self, role):
        record("role_delete", role.guild, named(role))

    async def on_member_join(self, m):
        record("member_join", m.guild, member(m))

    async def on_member_update(self, old, m):
        record("member_update", m.guild, member(old), member(m))

    async def on_member_remove(self, m):
        record("member_leave", m.guild, member(m))

    async def on_voice_state_update(self, m, old, now):
        record("voice", m.guild, m.id, *(state.channel and state.channel.id for state in (old, now)))

    async def on_message_edit(self, old, m):
        record("message_edit", m.guild, message(old), message(m))

    async def on_message_delete(self, m):
        record("message_delete", m.guild, message(m))

    async def on_reaction_add(self, r, user):
        record("reaction_add", r.message.guild, r.message.id, r.emoji, user.name)

    async def on_reaction_remove(self, r, user):
        record("reaction_remove", r.message.guild, r.message.id, r.emoji, user.name)

    async def on_message(self, m):
        record("message", m.guild, message(m))
        words = m.content.split()
        if words == ["!crash"]:
            os.kill(os.getpid(), signal.SIGKILL)
        if words[:1] == ["!print"]:
            print(words[1], "with", os.environ["DISCORD_TOKEN"])
        if words == ["!throw"]:
            raise ValueError("on purpose")
        if words == ["!later"]:
            self.loop.call_later(0.1, lambda: self.loop.create_task(m.channel.send("later")))
        if words[:1] == ["!echo"] and not QUIET:
            await m.channel.send(f"echo {words[1]}")


# The answers to a backlog would push the messages that are edited next out of the default cache.
bot = Bot(max_messages=5000, intents=discord.Intents(
    guilds=True, members=True, voice_states=True, guild_messages=True, guild_reactions=True, message_content=True,
))
tree = discord.app_commands.CommandTree(bot)


@tree.command()
async def work(interaction):
    record("command", interaction.guild, interaction.id)
    await interaction.response.defer()
    await interaction.edit_original_response(content="edit")
    await interaction.followup.send("follow-up")


bot.run(os.environ["DISCORD_TOKEN"])
