"""What the programs of test_reach.py share: HTTP clients, and a Discord at http:// that prints what it gets."""

import asyncio
import http.server
import importlib.util
import socket
import threading
import urllib.request

import aiohttp

API = "https://discord.com/api/v10"
PLAIN_API = "http://discord.com/api/v10"


class Discord(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        print(self.headers["Authorization"] or "nobody")
        self.send_response_only(204)
        self.end_headers()


def simulate_discord():
    server = http.server.HTTPServer(("127.0.0.1", 0), Discord)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    resolve = socket.getaddrinfo

    def resolve_loopback(host, port, *args, **kwargs):
        if host != "127.0.0.1" and port != 80:
            raise OSError("the test reaches loopback alone")
        return resolve("127.0.0.1", server.server_port if port == 80 else port, *args, **kwargs)

    socket.getaddrinfo = resolve_loopback
    aiohttp.connector.DefaultResolver = aiohttp.ThreadedResolver  # aiodns doesn't call getaddrinfo


def by_urllib(url, headers):
    urllib.request.urlopen(urllib.request.Request(url, b"{}", headers)).read()


def by_aiohttp(url, headers):
    async def post():
        *origin, path = url.split("/", 3)
        async with aiohttp.ClientSession("/".join(origin), headers=headers) as session:
            await (await session.post("/" + path, json={})).read()

    asyncio.run(post())


def by_requests(url, headers):
    importlib.import_module("requests").post(url, json={}, headers=headers).raise_for_status()


def by_httpx(url, headers):
    importlib.import_module("httpx").post(url, json={}, headers=headers, timeout=60).raise_for_status()
