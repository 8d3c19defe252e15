"""A discord.py bot that answers in each way that Discord has, and reads what the simulator returns.

API, GATEWAY and TOKEN are as for bot.py. It prints a line after each step: see ../answers_test.go.
"""

import os

import discord
import discord.gateway
import discord.http
import yarl

discord.http.Route.BASE = os.environ["API"] + "/v10"
discord.gateway.DiscordWebSocket.DEFAULT_GATEWAY = yarl.URL(os.environ["GATEWAY"])

bot = discord.Client(intents=discord.Intents(guilds=True, messages=True), guild_ready_timeout=0.1)
tree = discord.app_commands.CommandTree(bot)


def say(*words):
    print(*words, flush=True)


class Form(discord.ui.Modal, title="Form"):
    name = discord.ui.TextInput(label="Name", custom_id="name")

    async def on_submit(self, interaction):
        await interaction.response.edit_message(content=self.name.value)
        say("submitted", (await interaction.original_response()).content)


class Buttons(discord.ui.View):
    @discord.ui.button(label="Later", custom_id="later")
    async def later(self, interaction, _):
        await interaction.response.defer()
        message = await interaction.edit_original_response(content="later")
        say("updated", message.id == interaction.message.id)

    @discord.ui.button(label="Ask", custom_id="ask")
    async def ask(self, interaction, _):
        await interaction.response.send_modal(Form(custom_id="form"))
        say("asked")


@tree.command(description="Shows buttons")
async def panel(interaction, topic: str = ""):
    await interaction.response.send_message("panel", view=Buttons())
    say("shown")


@panel.autocomplete("topic")
async def topics(_, typed):
    return [discord.app_commands.Choice(name=typed + "a", value="tea")]


@tree.command(description="Posts in the channel")
async def post(interaction):
    await interaction.response.defer(ephemeral=True)
    try:
        await interaction.channel.send("posted")
    except discord.Forbidden as e:
        message = await interaction.followup.send("refused")
        say("refused", e.code, interaction.app_permissions.send_messages, message.flags.ephemeral)


@bot.event
async def on_message(message):
    if bot.user in message.mentions:
        say("mentioned", message.guild is not None)


@bot.event
async def on_ready():
    await tree.sync()
    say("ready")


bot.run(os.environ["TOKEN"])
