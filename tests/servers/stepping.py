"""An MCP server (2025-06-18, stdio) with a call that progresses only when a test says so.

`walk` reports its first step and stays open. Each call of `step` makes it report the next one; after `steps` of them it is answered.
"""
import json
import sys

walk, taken = None, 0


def send(**message):
    print(json.dumps({"jsonrpc": "2.0", **message}), flush=True)


def step():
    global taken
    taken += 1
    send(method="notifications/progress", params={"progressToken": walk["params"]["_meta"]["progressToken"], "progress": taken})
    if taken == walk["params"]["arguments"]["steps"]:
        send(id=walk["id"], result={"content": []})


for request in map(json.loads, sys.stdin):
    method = request.get("method")
    if "id" not in request:
        continue
    if method == "initialize":
        result = {"protocolVersion": "2025-06-18", "capabilities": {"tools": {}}, "serverInfo": {"name": "stepping", "version": "1"}}
    elif method == "tools/list":
        result = {"tools": [{"name": name, "inputSchema": {"type": "object"}} for name in ["walk", "step"]]}
    elif method == "tools/call" and request["params"]["name"] == "walk":
        walk, taken = request, 0
        step()
        continue
    elif method == "tools/call":
        step()
        result = {"content": []}
    elif method == "ping":
        result = {}
    else:
        send(id=request["id"], error={"code": -32601, "message": "method not found"})
        continue
    send(id=request["id"], result=result)
