"""A hikari bot that dumps its cache: see ../cache_test.go."""

import os

import cachedump
import hikari
import hikari.urls

if cachedump.DISCORD_URL:
    hikari.urls.REST_API_URL = f"{cachedump.DISCORD_URL}/api/v10"

# The lines of docs/runtime.md.
if node := os.environ.get("BOTNODE_WORKER_URL"):
    hikari.urls.REST_API_URL = f"{node}/api/v10"

bot = hikari.GatewayBot(os.environ["DISCORD_TOKEN"], intents=hikari.Intents(cachedump.INTENTS), banner=None)
VIEWS = ["guilds", "guild_channels", "threads", "roles", "emojis", "stickers", "members", "presences", "voice_states",
         "users", "messages"]


@bot.listen()
async def on_started(_: hikari.StartedEvent):
    cachedump.record_ready()


@bot.listen()
async def on_interaction(event: hikari.InteractionCreateEvent):
    if event.interaction.command_name == "dump":
        cachedump.write({name: getattr(bot.cache, f"get_{name}_view")() for name in VIEWS})
    await event.interaction.create_initial_response(hikari.ResponseType.MESSAGE_CREATE, cachedump.ANSWER)


bot.run(check_for_updates=False)
