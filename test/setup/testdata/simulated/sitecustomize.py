"""With this folder in PYTHONPATH, a bot without botnode talks to the simulated Discord on the lab's laptop."""

import discord
import yarl

discord.http.Route.BASE = "http://laptop:7400/api/v10"
discord.gateway.DiscordWebSocket.DEFAULT_GATEWAY = yarl.URL("ws://laptop:7400/")
