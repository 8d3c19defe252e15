# Written by `botnode setup`. This file has no secrets: commit it.
id: "rtazuyv2ajytn4kx"
hosts: ["admin@a"]
command: ["python3", "bot.py"]
