"""The program of compiles.js, for the bot of starts.py."""

import importlib
import os
import time

with open(os.environ["CALLS"], "a") as calls:
    calls.write(f"{os.getpid()} {time.time_ns() // 1000} compiles 0 []\n")
while os.path.exists("uncompiled"):
    until = time.process_time() + 0.02
    while time.process_time() < until:
        pass
    time.sleep(0.08)
importlib.import_module("starts")
