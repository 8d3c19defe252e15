# Written by `botnode setup`. This file has no secrets: commit it.
id: "o4q7knb35q6zvyce"
hosts: ["admin@a"]
command: ["python3", "bot.py"]
