# Written by `botnode setup`. This file has no secrets: commit it.
id: "oq7glzqpntxptpl7"
hosts: ["admin@a"]
command: ["python3", "bot.py"]
