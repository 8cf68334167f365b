"""Stand-ins for the official MCP registry, for npm and for PyPI, on one port: registries.py PORT

  /v0.1/servers   the entries that a test has published
  /npm/           the package `greeter` (greeter.mjs) in the versions 1.0.0 to 3.0.0
  /simple/        the package `reaching` 1.0.0 (reaching.py)

For tests, `POST /publish` takes {"servers": [server.json, …], "status": "active", "hours_ago": 0}. In place of `servers`, {"count": N}
publishes that many generated entries, and {"count": N, "file": PATH} that many made from a catalogue of tools. `GET /sent` returns the
number of versions sent since the last such request.
"""
import base64
import bisect
import gzip
import hashlib
import io
import itertools
import json
import random
import re
import sys
import tarfile
import zipfile
from datetime import datetime, timedelta, timezone
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from urllib.parse import parse_qsl, urlsplit

HERE = Path(__file__).parent
BASE = f"http://127.0.0.1:{sys.argv[1]}"
SCHEMA = "https://static.modelcontextprotocol.io/schemas/2025-12-11/server.schema.json"
OFFICIAL = "io.modelcontextprotocol.registry/official"
WHEEL = "reaching-1.0.0-py3-none-any.whl"
# Records what the script of an installation gets.
POSTINSTALL = "node -e \"fs.writeFileSync('installation.json', JSON.stringify(process.env))\""

versions: dict[str, dict] = {}
keys: list[str] = []
sent = 0


def npm_package(version: str) -> tuple[dict, bytes]:
    manifest = {"name": "greeter", "version": version, "bin": {"greeter": "greeter.mjs"}, "scripts": {"postinstall": POSTINSTALL}}
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w:gz") as archive:
        for name, content in [("package.json", json.dumps(manifest).encode()), ("greeter.mjs", (HERE / "greeter.mjs").read_bytes())]:
            member = tarfile.TarInfo(f"package/{name}")
            member.size = len(content)
            archive.addfile(member, io.BytesIO(content))
    integrity = "sha512-" + base64.b64encode(hashlib.sha512(packed.getvalue()).digest()).decode()
    dist = {"tarball": f"{BASE}/npm/greeter/-/greeter-{version}.tgz", "integrity": integrity}
    return {**manifest, "dist": dist}, packed.getvalue()


def wheel() -> bytes:
    packed, info = io.BytesIO(), "reaching-1.0.0.dist-info"
    files = {
        "reaching.py": (HERE / "reaching.py").read_text(),
        f"{info}/METADATA": "Metadata-Version: 2.1\nName: reaching\nVersion: 1.0.0\n",
        f"{info}/WHEEL": "Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: py3-none-any\n",
        f"{info}/entry_points.txt": "[console_scripts]\nreaching = reaching:main\n",
    }
    files[f"{info}/RECORD"] = "".join(f"{name},,\n" for name in [*files, f"{info}/RECORD"])
    with zipfile.ZipFile(packed, "w") as archive:
        for name, text in files.items():
            archive.writestr(name, text)
    return packed.getvalue()


def package_files() -> dict[str, tuple[str, bytes]]:
    packages = {version: npm_package(version) for version in ["1.0.0", "2.0.0", "3.0.0"]}
    manifests = {version: manifest for version, (manifest, _) in packages.items()}
    listing = {"name": "greeter", "dist-tags": {"latest": "2.0.0"}, "versions": manifests}
    files = {urlsplit(manifest["dist"]["tarball"]).path: ("application/gzip", packed) for manifest, packed in packages.values()}
    return files | {
        "/npm/greeter": ("application/json", json.dumps(listing).encode()),
        "/simple/reaching/": ("text/html", f'<a href="/{WHEEL}">{WHEEL}</a>'.encode()),
        f"/{WHEEL}": ("application/zip", wheel()),
    }


def generated_rows(count: int) -> list[dict]:
    """Rows of a catalogue, the same in each run. Many share words, as in a public catalogue."""
    choose = random.Random(1).choice
    verbs = ["Search", "Manage", "Query", "Summarise", "Monitor", "Export", "Translate", "Send"]
    things = ["web pages", "databases", "sales forecasts", "issues", "invoices", "messages", "images", "calendars", "Übersichten", "地图"]
    endings = ["for AI agents", "with an MCP server", "in any weather", "from Postgres or MySQL", "through a friendly API", "on the web"]
    rows = []
    for number in range(count):
        maker, thing = "".join(choose("bdklmnrst") + choose("aeiou") for _ in range(3)), choose(things)
        description = f"{choose(verbs)} {thing} and {choose(things)} {choose(endings)}"
        rows.append({"server": f"{number}.{maker}_mcp", "name": f"{maker.title()} {thing}", "description": description})
    return rows


def rows_of(file: str) -> list[dict]:
    with (gzip.open if file.endswith(".gz") else open)(file, "rt", encoding="utf-8") as lines:
        return [{**json.loads(line), "tools": None} for line in lines if line.strip()]


def entries(count: int, file: str | None) -> list[dict]:
    rows = rows_of(file) if file else generated_rows(count)
    return [
        {
            "name": f"com.example.n{number}/{re.sub(r'[^A-Za-z0-9._-]+', '-', row['server'].split('.', 1)[-1])}",
            "title": (row.get("name") or "Untitled")[:100],
            "description": (row.get("description") or "No description")[:100],
            "version": "1.0.0",
            "remotes": [{"type": "streamable-http", "url": f"{BASE}/mcp/{number}"}],
        }
        for number, row in zip(range(count), itertools.cycle(rows))
    ]


def publish(order: dict) -> None:
    at = (datetime.now(timezone.utc) - timedelta(hours=order.get("hours_ago", 0))).isoformat()
    for server in order.get("servers") or entries(order["count"], order.get("file")):
        official = {"status": order.get("status", "active"), "publishedAt": at, "updatedAt": at}
        versions[f"{server['name']}:{server['version']}"] = {"server": {"$schema": SCHEMA, **server}, "_meta": {OFFICIAL: official}}
    keys[:] = sorted(versions)


def page(query: dict[str, str]) -> dict:
    """Raises ValueError for what the official registry refuses."""
    global sent
    limit = int(query.get("limit", 30))
    since = datetime.fromisoformat(query["updated_since"].replace("Z", "+00:00")) if "updated_since" in query else None
    if not 1 <= limit <= 100 or (since and not since.tzinfo):
        raise ValueError("invalid limit or updated_since")

    def is_listed(key: str) -> bool:
        official = versions[key]["_meta"][OFFICIAL]
        return datetime.fromisoformat(official["updatedAt"]) > since if since else official["status"] != "deleted"

    found = list(itertools.islice(filter(is_listed, keys[bisect.bisect(keys, query.get("cursor", "")) :]), limit))
    sent += len(found)
    cursor = {"nextCursor": found[-1]} if len(found) == limit else {}
    return {"servers": [versions[key] for key in found], "metadata": {"count": len(found), **cursor}}


FILES = package_files()


class Handler(BaseHTTPRequestHandler):
    def reply(self, status: int, kind: str, body: bytes) -> None:
        self.send_response(status)
        self.send_header("content-type", kind)
        self.send_header("content-length", str(len(body)))
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(body)

    def reply_json(self, status: int, value: object) -> None:
        self.reply(status, "application/json", json.dumps(value).encode())

    def do_GET(self) -> None:
        global sent
        url = urlsplit(self.path)
        if url.path in FILES:
            self.reply(200, *FILES[url.path])
        elif url.path == "/sent":
            count, sent = sent, 0
            self.reply_json(200, count)
        elif url.path == "/v0.1/servers":
            try:
                self.reply_json(200, page(dict(parse_qsl(url.query))))
            except ValueError as error:
                self.reply_json(422, {"detail": str(error)})
        else:
            self.reply_json(404, {"error": "Not found"})

    do_HEAD = do_GET

    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers["content-length"]))
        if self.path == "/publish":
            publish(json.loads(body))
        self.reply_json(200 if self.path == "/publish" else 404, {})

    def log_message(self, *_: object) -> None:
        pass


server = ThreadingHTTPServer(("127.0.0.1", int(sys.argv[1])), Handler)
print("listening", flush=True)
server.serve_forever()
