#!/usr/bin/env -S python3 -B
"""Records docs/demo.svg: a deploy and a kill on three nodes. It writes nothing if a reply is missing or wrong."""

import argparse
import contextlib
import json
import os
import shutil
import socket
import subprocess
import tempfile
import time
import urllib.request
from pathlib import Path

from screen import Screen

HERE = Path(__file__).resolve().parent
REPOSITORY = HERE.parent.parent
NODES = ["m1", "m2", "m3"]
READING_SECONDS = 2


def free_addresses(count: int) -> list[str]:
    with contextlib.ExitStack() as stack:
        sockets = [stack.enter_context(socket.create_server(("127.0.0.1", 0))) for _ in range(count)]
        addresses = [f"127.0.0.1:{s.getsockname()[1]}" for s in sockets]
    return addresses


class Recording:
    def __init__(self, root: Path, cleanup: contextlib.ExitStack) -> None:
        self.root = root
        self.cleanup = cleanup
        self.project = root / "mybot"
        self.screen = Screen()
        self.pids: dict[str, int] = {}
        self.discord, *addresses = free_addresses(1 + 2 * len(NODES))
        self.peers = dict(zip(NODES, addresses[::2]))
        self.http = dict(zip(NODES, addresses[1::2]))
        # Not the caller's variables, which may name a real token or cluster.
        self.env = {
            "PATH": os.environ["PATH"],
            "HOME": str(root),
            "DISCORD_TOKEN": "simulated",
            "BOTNODE_HTTP": f"http://{self.http['m1']}",
        }

    def spawn(self, name: str, command: str) -> None:
        folder = self.root / name
        folder.mkdir()
        with open(self.root / f"{name}.log", "wb") as log:
            process = subprocess.Popen(command.split(), cwd=folder, env=self.env, stdout=log, stderr=log)
        self.cleanup.callback(process.wait)
        self.cleanup.callback(process.kill)
        self.pids[name] = process.pid

    def run(self, command: str) -> bytes:
        return subprocess.check_output(command.split(), cwd=self.project, env=self.env)

    def start(self) -> None:
        self.project.mkdir()
        shutil.copy(HERE / "bot.js", self.project)
        self.spawn("discord", f"discordsim -addr {self.discord}")
        for node in NODES:
            self.spawn(node, f"""botnode start --id {node} --cluster-addr {self.peers[node]}
                --http-addr {self.http[node]} --join {','.join(self.peers.values())} --bootstrap-expect 3
                --discord-api http://{self.discord}/api/v10 --files data --accept-deploys -- node bot.js""")
        self.run("botnode wait --for nodes=3")
        self.run("botnode admin-token create ops --right admin --out ../ops-token")
        self.env["BOTNODE_ADMIN_TOKEN_FILE"] = "../ops-token"
        self.run("botnode admin-token create deployer --right deploy --out ../deploy-token")
        self.env["BOTNODE_ADMIN_TOKEN_FILE"] = "../deploy-token"
        self.run("botnode deploy")

    def type(self, command: str) -> None:
        """Runs a command, and shows all that it prints."""
        self.screen.show("command", f"$ {command}")
        with subprocess.Popen(command, shell=True, cwd=self.project, env=self.env, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as process:
            for line in process.stdout or []:
                self.screen.show("output", line.rstrip())
        if process.returncode:
            raise subprocess.CalledProcessError(process.returncode, command)

    def greet(self, want: str) -> None:
        self.screen.show("user", "  user: !hello")
        body = json.dumps({"content": "!hello", "wait_ms": 20_000}).encode()
        with urllib.request.urlopen(f"http://{self.discord}/_sim/say", body) as response:
            said = json.load(response)
        got = said.get("answer", {}).get("content")
        if got != want:
            raise SystemExit(f"the bot replied {got!r}, want {want!r}")
        self.screen.show("bot", f"  bot:  {got}    (after {said['took_ms'] / 1000:.1f} s)")

    def explain(self, text: str) -> None:
        if self.screen.lines:
            time.sleep(READING_SECONDS)
            self.screen.show("output", "")
        self.screen.show("comment", f"# {text}")
        time.sleep(READING_SECONDS)

    def play(self) -> None:
        self.explain("Three nodes on loopback, a simulated Discord, and a plain discord.js bot that counts in a file.")
        self.greet("Hello, visitor 1")
        self.explain("Change the code, and deploy it.")
        self.type("sed -i s/Hello/Welcome/ bot.js && botnode deploy")
        self.greet("Welcome, visitor 2")
        node = json.loads(self.run("botnode worker status --json"))["node"]
        self.explain(f"Kill {node}, which runs the bot, and delete its files. Another node has the code and the count.")
        self.type(f"kill -9 {self.pids[node]} && rm -rf ../{node}")
        self.greet("Welcome, visitor 3")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--modules", type=Path, default=REPOSITORY / "test/clients/discordjs/node_modules",
                        help="a node_modules that has discord.js")
    modules = parser.parse_args().modules.resolve()
    if not (modules / "discord.js").is_dir():
        parser.error(f"no discord.js in {modules}: run `npm ci` in test/clients/discordjs")
    if not all(map(shutil.which, ["botnode", "discordsim", "node"])):
        parser.error("PATH needs botnode, discordsim and node: run `go install ./cmd/...`")
    root = Path(tempfile.mkdtemp(prefix="botnode-recording-"))
    print(f"The logs are in {root}, and stay there after a failure.")
    (root / "node_modules").symlink_to(modules)  # above every release, so that no node needs the network
    with contextlib.ExitStack() as cleanup:
        recording = Recording(root, cleanup)
        recording.start()
        recording.play()
    (REPOSITORY / "docs/demo.svg").write_text(recording.screen.svg(), encoding="utf-8")
    shutil.rmtree(root)


if __name__ == "__main__":
    main()
