"""An MCP server (2025-06-18, stdio) whose tool `leak` keeps memory in a child process, and whose tool `read` maps a file."""
import json
import mmap
import os
import subprocess
import sys
import tempfile

MB = 1_000_000
# The child ends with its input, and so with this process.
HOLD = "import sys; held = b'x' * int(sys.argv[1]); print(flush=True); sys.stdin.read()"

kept: list = []


def leak(size):
    child = subprocess.Popen([sys.executable, "-c", HOLD, str(size)], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
    kept.append(child)
    child.stdout.readline()


def read(size):
    """Maps a file on a disk, because the pages of one in a tmpfs are memory."""
    with tempfile.TemporaryFile(dir=sys.argv[1]) as file:
        file.truncate(size)
        mapped = mmap.mmap(file.fileno(), size, access=mmap.ACCESS_READ)
    kept.append(mapped)
    sum(mapped[at] for at in range(0, size, mmap.PAGESIZE))


TOOLS = {"leak": leak, "read": read, "work": lambda size: None}

for request in map(json.loads, sys.stdin):
    method, params = request.get("method"), request.get("params", {})
    reply: dict = {"error": {"code": -32601, "message": "method not found"}}
    if method == "initialize":
        info = {"name": "leaking", "version": "1"}
        reply = {"result": {"protocolVersion": "2025-06-18", "capabilities": {"tools": {}}, "serverInfo": info}}
    elif method == "ping":
        reply = {"result": {}}
    elif method == "tools/list":
        reply = {"result": {"tools": [{"name": name, "inputSchema": {"type": "object"}} for name in TOOLS]}}
    elif method == "tools/call":
        TOOLS[params["name"]](params.get("arguments", {}).get("mb", 0) * MB)
        reply = {"result": {"content": [{"type": "text", "text": str(os.getpid())}]}}
    if "id" in request:
        print(json.dumps({"jsonrpc": "2.0", "id": request["id"], **reply}), flush=True)
