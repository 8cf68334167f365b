"""An MCP server (2025-06-18, stdio) that passes every health check, while its tools fail, take long or wait.

With CRASH_AFTER_S it ends by itself after that time, and with TOKEN=expired it lists no tools.
"""
import json
import os
import sys
import threading
import time
from pathlib import Path

TOOLS = ["look_up", "list_invoices", "quarterly_report", "log_in", "wait_and_read", "wait_and_write"]
if os.environ.get("TOKEN") == "expired":
    TOOLS = []
printing = threading.Lock()


def error_of(name: str, arguments: dict) -> str:
    if "last_words" in arguments:
        print(arguments["last_words"], file=sys.stderr, flush=True)
        os._exit(3)
    if name == "quarterly_report":
        time.sleep(5.5)
    if name.startswith("wait"):
        folder = Path(arguments["folder"])
        (folder / arguments["name"]).touch()
        while not (folder / "release").exists():
            time.sleep(0.02)
    if name == "log_in":
        return f"cannot log in {arguments['person']} with {os.environ['DATABASE']}"
    return "database error: too many connections" if arguments.get("all") else ""


def answer(request: dict) -> None:
    method, params = request["method"], request.get("params", {})
    reply: dict = {"result": {}}
    if method == "initialize":
        info = {"name": "troubled", "version": "1"}
        reply["result"] = {"protocolVersion": "2025-06-18", "capabilities": {"tools": {}}, "serverInfo": info}
    elif method == "tools/list":
        reply["result"]["tools"] = [
            {"name": name, "inputSchema": {"type": "object"}, "annotations": {"readOnlyHint": "write" not in name}} for name in TOOLS
        ]
    elif method == "tools/call":
        error = error_of(params["name"], params.get("arguments", {}))
        reply["result"] = {"content": [{"type": "text", "text": error or "done"}], "isError": bool(error)}
    elif method != "ping":
        reply = {"error": {"code": -32601, "message": "method not found"}}
    with printing:
        print(json.dumps({"jsonrpc": "2.0", "id": request["id"], **reply}), flush=True)


if "CRASH_AFTER_S" in os.environ:
    crash = threading.Timer(float(os.environ["CRASH_AFTER_S"]), os._exit, [137])
    crash.daemon = True
    crash.start()
for message in map(json.loads, sys.stdin):
    if "id" in message:
        threading.Thread(target=answer, args=[message], daemon=True).start()
