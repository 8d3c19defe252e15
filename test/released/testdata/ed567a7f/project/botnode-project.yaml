# Written by `botnode setup`. This file has no secrets: commit it.
id: "rqyegsi7n37hbqbl"
hosts: ["admin@a"]
command: ["python3", "bot.py"]
