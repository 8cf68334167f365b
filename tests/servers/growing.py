"""An MCP server (2025-06-18, stdio) whose tool `grow` adds the tool `extra` to this process only."""
import json
import sys

tools = ["grow"]


def send(**message):
    print(json.dumps({"jsonrpc": "2.0", **message}), flush=True)


for request in map(json.loads, sys.stdin):
    method = request.get("method")
    if "id" not in request:
        continue
    if method == "initialize":
        info = {"name": "growing", "version": "1"}
        result = {"protocolVersion": "2025-06-18", "capabilities": {"tools": {"listChanged": True}}, "serverInfo": info}
    elif method == "tools/list":
        result = {"tools": [{"name": name, "inputSchema": {"type": "object"}} for name in tools]}
    elif method == "tools/call":
        tools = ["grow", "extra"]
        send(method="notifications/tools/list_changed")
        result = {"content": []}
    elif method == "ping":
        result = {}
    else:
        send(id=request["id"], error={"code": -32601, "message": "method not found"})
        continue
    send(id=request["id"], result=result)
