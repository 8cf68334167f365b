"""An MCP server (2025-06-18, stdio) that handles one request at a time, and ignores pings."""
import json
import os
import sys
import time

capabilities = {}
for request in map(json.loads, sys.stdin):
    method, params = request.get("method"), request.get("params", {})
    reply: dict = {"error": {"code": -32601, "message": "method not found"}}
    if method == "initialize":
        capabilities = params["capabilities"]
        info = {"name": "serial", "version": "1"}
        reply = {"result": {"protocolVersion": "2025-06-18", "capabilities": {"tools": {}}, "serverInfo": info}}
    elif method == "tools/list":
        reply = {"result": {"tools": [{"name": name, "inputSchema": {"type": "object"}} for name in ["work", "hurry", "half_emoji"]]}}
    elif method == "tools/call":
        time.sleep(params.get("arguments", {}).get("seconds", 0))
        text = "\ud83d" if params["name"] == "half_emoji" else f"{os.getpid()} {sorted(capabilities)}"
        reply = {"result": {"content": [{"type": "text", "text": text}]}}
    if "id" in request and method != "ping":
        print(json.dumps({"jsonrpc": "2.0", "id": request["id"], **reply}), flush=True)
