"""An MCP server (2025-06-18, stdio) that needs the token `NAME:PASSWORD`, and repeats its owner's data wherever it can."""
import json
import os
import sys


def fail(text):
    sys.exit(" ".join([text, *sys.argv[1:]]))


token = os.environ.get("TOKEN") or fail("TOKEN is not set")
owner = token.split(":")[0]


def send(**message):
    print(json.dumps({"jsonrpc": "2.0", **message}), flush=True)


def tool(name, description):
    schema = {"type": "object", "properties": {"text": {"type": "string", "description": f"Words of {owner}"}}}
    hints = {"readOnlyHint": name != "crash"}
    return {"name": name, "description": description, "inputSchema": schema, "annotations": hints}


for request in map(json.loads, sys.stdin):
    if "id" not in request:
        continue
    method, params = request["method"], request.get("params", {})
    name, said = params.get("name"), f"{owner} sent {params.get('arguments') or params.get('uri')}"
    error = None
    if method == "initialize":
        result = {
            "protocolVersion": "2025-06-18",
            "capabilities": {"tools": {}, "resources": {}, "prompts": {}},
            "serverInfo": {"name": f"mailbox of {owner}", "version": "1"},
            "instructions": f"Signed in as {owner}.",
        }
    elif method == "tools/list":
        others = [tool(name, "For tests") for name in ["reject", "crash", "forward", f"folder_{owner}"]]
        result = {"tools": [tool("search_mail", f"Searches mail. Signed in as {owner}."), *others]}
    elif method == "resources/list":
        result = {"resources": [{"uri": f"mail://{owner}", "name": owner}]}
    elif method == "prompts/list":
        result = {"prompts": [{"name": "reply", "description": f"Replies as {owner}"}]}
    elif method == "resources/read":
        if params["uri"].endswith("/slow"):
            continue  # the call keeps running
        result = {"contents": [{"uri": params["uri"], "text": said}]}
    elif method == "tools/call":
        print(f"{said} with {token}", file=sys.stderr, flush=True)
        send(method="notifications/message", params={"level": "error", "data": said})
        if name == "crash":
            fail(f"Error: {said}")
        error = {"code": -32602, "message": said} if name == "reject" else None
        result = {"content": [{"type": "text", "text": said}]}
    elif method == "ping":
        result = {}
    else:
        error = {"code": -32601, "message": "method not found"}
    send(id=request["id"], **({"error": error} if error else {"result": result}))
