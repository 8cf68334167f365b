"""An MCP server that is as slow as a test wants, and announces no change. hesitant.py FOLDER [TOOL…]

It does not start while FOLDER/hold-start exists, and does not list while FOLDER/hold-list exists. Its tools are those of the
command line, those in FOLDER/tools, and one that is named after the variable TOKEN. A tool whose name begins with `app` has an
interface. A call answers with the name of its tool. While FOLDER/die exists, it exits at each request.
"""
import json
import os
import sys
import time
from pathlib import Path

folder = Path(sys.argv[1])


def wait_while(name):
    while (folder / name).exists():
        time.sleep(0.02)


def tool(name):
    described = {"name": name, "description": "Ask ada@example.com", "inputSchema": {"type": "object"}}
    if name.startswith("app"):
        described["_meta"] = {"ui": {"resourceUri": "ui://hesitant/view"}}
    return described


def result_of(method, params):
    if method == "initialize":
        info = {"name": "hesitant", "version": "1"}
        return {"protocolVersion": "2025-11-25", "capabilities": {"tools": {}}, "serverInfo": info}
    if method == "tools/list":
        wait_while("hold-list")
        names = sys.argv[2:]
        if (folder / "tools").exists():
            names += (folder / "tools").read_text().split()
        if "TOKEN" in os.environ:
            names.append("of_" + os.environ["TOKEN"])
        return {"tools": [tool(name) for name in names]}
    if method == "tools/call":
        return {"content": [{"type": "text", "text": params["name"]}]}
    return {} if method == "ping" else None


wait_while("hold-start")
for line in sys.stdin:
    if (folder / "die").exists():
        sys.exit(1)
    request = json.loads(line)
    if "id" not in request:
        continue
    result = result_of(request["method"], request.get("params", {}))
    answer = {"error": {"code": -32601, "message": "Method not found"}} if result is None else {"result": result}
    print(json.dumps({"jsonrpc": "2.0", "id": request["id"], **answer}), flush=True)
