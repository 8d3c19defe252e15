"""A bot with a command that works, and one that catches its error and apologises."""

import logging
import os

import discord
from discord import app_commands

RELEASE = "unnamed"

client = discord.Client(intents=discord.Intents(guilds=True))
tree = app_commands.CommandTree(client)


@tree.command()
async def balance(interaction: discord.Interaction) -> None:
    print("balance of <u>alice</u> (gold): 12", flush=True)
    await interaction.response.send_message("12 gold")


@tree.command()
async def buy(interaction: discord.Interaction) -> None:
    try:
        raise KeyError("sword")
    except KeyError:
        logging.getLogger("discord.shop").exception("the purchase has failed")
        await interaction.response.send_message("Sorry, that went wrong.")


@tree.command()
async def stock(interaction: discord.Interaction) -> None:
    print("\n".join(f"item {number}" for number in range(700)), flush=True)
    await interaction.response.send_message("700 items")


@tree.command()
async def haggle(interaction: discord.Interaction) -> None:
    pass  # gives no answer


print(f"the {RELEASE} release opens the shop", flush=True)
for shelf in range(50):  # more lines than a screen has
    print(f"shelf {shelf} is filled", flush=True)
client.run(os.environ["DISCORD_TOKEN"])
