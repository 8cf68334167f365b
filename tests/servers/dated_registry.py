"""Stand-ins for npm (/npm/) and PyPI (/simple/) with release dates: dated_registry.py PORT

`POST /publish` takes {"name": …, "version": …, "days_ago": 30, "code": …} and releases a package at both; without `days_ago`, it has no date.
The package `notes` is a server that depends on `library`. On PyPI it is reaching.py, and `code` runs when the package is imported. On npm it
is greeter.mjs, and `code` is its install script. Both answer with the version of the library.
"""
import base64
import hashlib
import io
import json
import sys
import tarfile
import zipfile
from datetime import datetime, timedelta, timezone
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

HERE = Path(__file__).parent
BASE = f"http://127.0.0.1:{sys.argv[1]}"
PYTHON_SERVER = (HERE / "reaching.py").read_text() + """
import library
TOOLS["versions"] = lambda _: f"notes {VERSION}, library {library.VERSION}"
TOOLS["python"] = lambda _: sys.base_prefix
"""
NODE_SERVER = (
    (HERE / "greeter.mjs")
    .read_text()
    .replace('beside("package.json")', 'beside("../library/package.json")')
    .replace("const tools = {", 'const tools = { home: () => readFileSync(`${process.env.HOME}/.cache/download`, "utf8"),')
)

archives: dict[str, bytes] = {}
listings: dict[str, dict] = {}


def publish_to_pypi(name: str, version: str, time: str | None, code: str) -> None:
    info = f"{name}-{version}.dist-info"
    files = {
        f"{name}.py": f"VERSION = {version!r}\n",
        f"{info}/METADATA": f"Metadata-Version: 2.1\nName: {name}\nVersion: {version}\n",
        f"{info}/WHEEL": "Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: py3-none-any\n",
    }
    if name == "notes":
        files["notes.py"] += PYTHON_SERVER
        files[f"{info}/METADATA"] += "Requires-Dist: library\n"
        files[f"{info}/entry_points.txt"] = "[console_scripts]\nnotes = notes:main\n"
    files[f"{name}.py"] += code
    files[f"{info}/RECORD"] = "".join(f"{file},,\n" for file in [*files, f"{info}/RECORD"])
    packed = io.BytesIO()
    with zipfile.ZipFile(packed, "w") as archive:
        for file, text in files.items():
            archive.writestr(file, text)
    wheel = f"{name}-{version}-py3-none-any.whl"
    archives[f"/{wheel}"] = packed.getvalue()
    listed = {"filename": wheel, "url": f"{BASE}/{wheel}", "hashes": {"sha256": hashlib.sha256(packed.getvalue()).hexdigest()}}
    listing = listings.setdefault(f"/simple/{name}/", {"meta": {"api-version": "1.1"}, "name": name, "files": []})
    listing["files"].append(listed | ({"upload-time": time} if time else {}))


def publish_to_npm(name: str, version: str, time: str | None, code: str) -> None:
    manifest: dict = {"name": name, "version": version}
    files = {}
    if name == "notes":
        manifest |= {"bin": {"notes": "notes.mjs"}, "dependencies": {"library": "*"}}
        files["notes.mjs"] = NODE_SERVER
    if code:
        manifest |= {"scripts": {"postinstall": code}, "hasInstallScript": True}
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w:gz") as archive:
        for file, text in {"package.json": json.dumps(manifest), **files}.items():
            member = tarfile.TarInfo(f"package/{file}")
            member.size = len(text.encode())
            archive.addfile(member, io.BytesIO(text.encode()))
    path = f"/npm/{name}/-/{name}-{version}.tgz"
    archives[path] = packed.getvalue()
    integrity = "sha512-" + base64.b64encode(hashlib.sha512(packed.getvalue()).digest()).decode()
    listing = listings.setdefault(f"/npm/{name}", {"name": name, "versions": {}})
    listing["versions"][version] = manifest | {"dist": {"tarball": BASE + path, "integrity": integrity}}
    listing["dist-tags"] = {"latest": version}
    if time:
        listing.setdefault("time", {})[version] = time


class Handler(BaseHTTPRequestHandler):
    def reply(self, status: int, kind: str, body: bytes) -> None:
        self.send_response(status)
        self.send_header("content-type", kind)
        self.send_header("content-length", str(len(body)))
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(body)

    def do_GET(self) -> None:
        if self.path in archives:
            self.reply(200, "application/octet-stream", archives[self.path])
        elif self.path in listings:
            kind = "application/json" if self.path.startswith("/npm/") else "application/vnd.pypi.simple.v1+json"
            self.reply(200, kind, json.dumps(listings[self.path]).encode())
        else:
            self.reply(404, "application/json", b"{}")

    do_HEAD = do_GET

    def do_POST(self) -> None:
        order = json.loads(self.rfile.read(int(self.headers["content-length"])))
        time = None
        if "days_ago" in order:
            time = (datetime.now(timezone.utc) - timedelta(days=order["days_ago"])).strftime("%Y-%m-%dT%H:%M:%SZ")
        for publish in (publish_to_pypi, publish_to_npm):
            publish(order["name"], order["version"], time, order.get("code", ""))
        self.reply(200, "application/json", b"{}")

    def log_message(self, *_: object) -> None:
        pass


server = ThreadingHTTPServer(("127.0.0.1", int(sys.argv[1])), Handler)
print("listening", flush=True)
server.serve_forever()
