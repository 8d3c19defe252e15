"""A node as an add-on sees it, which does only what a test tells it to."""

import asyncio
import json
import time

from aiohttp import web

KEY = "MTAwMDAwMDAwMDAwMDAwMDAx.client." + "k" * 43
APPLICATION, CHANNEL, GUILD, OTHER_GUILD = "7", "20", str(2 << 22), str(3 << 22)
TIME = "2024-01-01T00:00:00+00:00"


def user(id, name):
    return {"id": id, "username": name, "discriminator": "0", "avatar": None}


BOT, ANNA = user("8", "bot"), user("9", "anna")


def member(who=ANNA, **fields):
    return {"guild_id": GUILD, "user": who, "roles": [], "joined_at": TIME, "flags": 0, **fields}


def message(id, content, author=ANNA):
    return {
        "id": str(id), "channel_id": CHANNEL, "guild_id": GUILD, "author": author, "content": content, "type": 0,
        "timestamp": TIME, "edited_timestamp": None, "tts": False, "pinned": False, "mention_everyone": False,
        "mentions": [], "mention_roles": [], "attachments": [], "embeds": [],
    }


def interaction(type, data):
    return {
        "id": "30", "application_id": APPLICATION, "type": type, "token": "token", "version": 1, "data": data,
        "guild_id": GUILD, "channel_id": CHANNEL, "locale": "en-US",
        "channel": {"id": CHANNEL, "type": 0, "name": "general", "position": 0, "permission_overwrites": []},
        "member": member(permissions="0"), "message": message(31, "press", BOT), "attachment_size_limit": 1,
        "app_permissions": "0", "entitlements": [], "authorizing_integration_owners": {}, "context": 0,
    }


def guild(id):
    channel = {"id": CHANNEL, "type": 0, "name": "general", "position": 0, "permission_overwrites": []}
    return {
        "id": id, "name": "guild", "unavailable": False, "member_count": 2, "members": [member(), member(BOT)],
        "channels": [channel] if id == GUILD else [], "roles": [], "emojis": [], "stickers": [], "owner_id": "9",
    }


class Node:
    def __init__(self, welcome):
        self.messages = asyncio.Queue()  # of the link, after the hello
        self.hazards = []
        self.findings = []  # each a kind, and what it names
        self.outside = []  # the files outside of the program's folder
        self.final = set()  # the events that must not run again
        self.works = {}  # what was last said of each of them
        self.timers = asyncio.Queue()  # how soon they are due
        self.keyed = 0  # how often the program has said that it asks for the keys of its events
        self.idle = asyncio.Queue()  # positions
        self.caught = []  # the messages with that op
        self.background = asyncio.Queue()
        self.printed = []
        self.uses = asyncio.Queue()
        self.requests = asyncio.Queue()  # those that write
        self.member_requests = asyncio.Queue()
        self.answering = asyncio.Event()  # they wait while it is clear
        self.answering.set()
        self.identified = asyncio.Event()
        self.hello = None
        self.tokens = []  # of each IDENTIFY
        self._welcome = welcome
        self._shards = {}
        self._writers = []

    async def start(self):
        self._http = web.ServerRunner(web.Server(self._serve_http))
        await self._http.setup()
        self._front = await asyncio.start_server(self._accept, "127.0.0.1", 0)
        self.url = "http://127.0.0.1:%d" % self._front.sockets[0].getsockname()[1]

    async def stop(self):
        self.answering.set()
        self._front.close()
        await self._http.cleanup()

    def send(self, op, **fields):
        self.link.write(json.dumps({"op": op, **fields}).encode() + b"\n")

    async def dispatch(self, name, data, shard=0):
        await self._shards[shard].send_json({"op": 0, "s": 1, "t": name, "d": data})

    async def event(self, mode, pos, name, data):
        mark = {"mode": mode} if mode in ("mute", "feed") else {"mode": mode, "pos": pos, "key": f"key-{pos}"}
        await self.dispatch(name, {**data, "botnode": mark})

    async def _accept(self, reader, writer):
        head = await reader.readuntil(b"\r\n\r\n")
        if not head.startswith(b"GET /botnode/addon "):
            handler = self._http.server()
            self._writers.append(writer)  # one that is collected closes its connection
            writer.transport.set_protocol(handler)
            handler.connection_made(writer.transport)
            handler.data_received(head + bytes(reader._buffer))
            return
        assert f"Authorization: Bot {KEY}\r\n".encode() in head
        self.link = writer
        writer.write(b"HTTP/1.1 101 Switching Protocols\r\nUpgrade: botnode\r\n\r\n")
        self.hello = json.loads(await reader.readline())
        self.send("welcome", **{"process": self.hello.get("process"), **self._welcome})
        async for line in reader:
            report = json.loads(line)
            if report["op"] == "final":
                self.final.add(report["event"])
                self.works[report["event"]] = report["works"]
            elif report["op"] == "timers":
                self.timers.put_nowait(report["due_in_ms"])
            elif report["op"] == "keyed":
                self.keyed += 1
            elif report["op"] == "caught":
                self.caught.append(report)
            elif report["op"] == "background":
                self.background.put_nowait(report)
            elif report["op"] == "printed":
                self.printed.append(report)
            elif report["op"] == "used":
                self.uses.put_nowait(report)
            elif report["op"] == "idle":
                for pos in report["events"]:
                    self.idle.put_nowait(pos)
            else:
                self.messages.put_nowait(report)

    async def _serve_http(self, request):
        if request.path == "/":
            return await self._serve_gateway(request)
        if request.headers.get("Authorization") != "Bot " + KEY:
            return _json({"message": "401: Unauthorized", "code": 0}, 401)
        if request.path == "/botnode/addon":
            report = await request.json()
            if report["op"] == "finding":
                self.findings.append((report["kind"], report["what"]))
            elif report["op"] == "wrote":
                self.outside.append(report["what"])
            else:
                self.hazards.append(report)
            return web.Response(status=204)
        route = request.path[len("/api/v10"):]
        if request.method != "POST":
            return _json(_READS.get(route, []))
        await request.read()
        self.requests.put_nowait((route, request.headers.get("Botnode-Event")))
        await self.answering.wait()
        if route.endswith("/callback"):
            return _json({"interaction": {"id": "30", "type": 3}})
        return _json(message(99, "answer", BOT))

    async def _serve_gateway(self, request):
        assert self.hello, "the link comes before the gateway"
        assert "compress" not in request.query
        ws = web.WebSocketResponse()
        await ws.prepare(request)
        await ws.send_json({"op": 10, "s": None, "t": None, "d": {"heartbeat_interval": 600000}})
        async for frame in ws:
            payload = frame.json()
            if payload["op"] == 2:
                await self._identify(ws, payload["d"])
            elif payload["op"] == 8:
                self.member_requests.put_nowait(payload["d"])
        return ws

    async def _identify(self, ws, identify):
        self.identified_at = time.monotonic()
        self.tokens.append(identify["token"])
        shard, count = identify.get("shard", [0, 1])
        self._shards[shard] = ws
        guilds = [id for id in (GUILD, OTHER_GUILD) if (int(id) >> 22) % count == shard]
        await self.dispatch("READY", {
            "user": BOT, "session_id": "s", "resume_gateway_url": "wss://public.invalid", "shard": [shard, count],
            "guilds": [{"id": id, "unavailable": True} for id in guilds],
            "application": {"id": APPLICATION, "flags": 0},
        }, shard)
        for id in guilds:
            if id == GUILD:
                await self.dispatch("GUILD_CREATE", guild(id), shard)
            else:
                await self.dispatch("GUILD_DELETE", {"id": id, "unavailable": True}, shard)
        self.identified.set()


_READS = {
    "/users/@me": BOT,
    "/gateway": {"url": "wss://public.invalid"},
    "/gateway/bot": {
        "url": "wss://public.invalid", "shards": 2,
        "session_start_limit": {"total": 1000, "remaining": 1000, "reset_after": 0, "max_concurrency": 1},
    },
    "/oauth2/applications/@me": {
        "id": APPLICATION, "name": "bot", "description": "", "icon": None, "bot_public": False, "verify_key": "",
        "bot_require_code_grant": False, "owner": ANNA, "flags": 0, "summary": "", "rpc_origins": [],
    },
}


def _json(body, status=200):
    return web.Response(body=json.dumps(body).encode(), status=status, content_type="application/json")
