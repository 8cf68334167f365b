"""A server without an SDK whose tools write to the disk in different ways. It keeps its files in HOME.

look is read-only, but writes a file. save_later writes one after its answer. load imports `module`, which Python then compiles; with
`save`, it also writes a file.
"""

import importlib
import json
import sys
import threading
from pathlib import Path

TOOLS = [{"name": name, "inputSchema": {"type": "object"}} for name in ["load", "save_later"]]
TOOLS.append({"name": "look", "inputSchema": {"type": "object"}, "annotations": {"readOnlyHint": True}})


def save(name):
    (Path.home() / name).write_text("1")


def call(tool, arguments):
    print("called", tool, file=sys.stderr, flush=True)
    if tool == "load":
        importlib.import_module(arguments["module"])
    if tool == "save_later":
        threading.Timer(arguments.get("seconds", 1.5), save, [tool]).start()
    if tool == "look" or arguments.get("save"):
        save(tool)
    return {"content": [{"type": "text", "text": "done"}]}


for line in sys.stdin:
    request = json.loads(line)
    if "id" not in request:
        continue
    method, params = request["method"], request.get("params", {})
    answer = {"error": {"code": -32601, "message": "Method not found"}}
    if method == "initialize":
        info = {"name": "scribe", "version": "1"}
        answer = {"result": {"protocolVersion": "2025-11-25", "capabilities": {"tools": {}}, "serverInfo": info}}
    elif method == "ping":
        answer = {"result": {}}
    elif method == "tools/list":
        answer = {"result": {"tools": TOOLS}}
    elif method == "tools/call":
        answer = {"result": call(params["name"], params.get("arguments", {}))}
    print(json.dumps({"jsonrpc": "2.0", "id": request["id"], **answer}), flush=True)
