"""An MCP server (2025-06-18, stdio) whose tools use the file, process or socket that the caller names.

With --notes, the files `*.note` in its home are its resources. With the variable SAVE_AS, it writes that file as it ends. With
the file `kept-in` beside this script, the target `kept` stands for the file `kept` in the folder that it names.
"""
import json
import os
import signal
import socket
import sys
import urllib.request
from pathlib import Path


def send(family: int, kind: int, address: str | tuple[str, int]) -> None:
    with socket.socket(family, kind) as own:
        own.connect(address)
        own.send(b"hello")


def write(path: str) -> int:
    """In place, because a truncation would have Linux count the write anew."""
    with os.fdopen(os.open(Path(path).expanduser(), os.O_WRONLY | os.O_CREAT, 0o666), "w") as file:
        return file.write("written")


TOOLS = {
    "read": lambda path: Path(path).expanduser().read_text(),
    "write": write,
    "signal": lambda process: os.kill(int(process), signal.SIGWINCH),
    "tcp": lambda port: send(socket.AF_INET, socket.SOCK_STREAM, ("127.0.0.1", int(port))),
    "udp": lambda port: send(socket.AF_INET, socket.SOCK_DGRAM, ("127.0.0.1", int(port))),
    "unix": lambda path: send(socket.AF_UNIX, socket.SOCK_STREAM, path),
    "abstract": lambda name: send(socket.AF_UNIX, socket.SOCK_STREAM, f"\0{name}"),
    "get": lambda url: urllib.request.urlopen(url).read().decode(),
    "own": lambda fact: {"process": os.getpid(), "user": os.getuid(), "file": __file__}[fact],
}


def resolve(target: str) -> str:
    return f"{Path(__file__).with_name('kept-in').read_text()}/kept" if target == "kept" else target


def call(name: str, arguments: dict) -> dict:
    try:
        text, is_error = str(TOOLS[name](resolve(arguments["target"]))), False
    except OSError as error:
        text, is_error = str(error), True
    return {"content": [{"type": "text", "text": text}], "isError": is_error}


def main() -> None:
    schema = {"type": "object", "properties": {"target": {"type": "string"}}}
    offered = {"tools": {}, "resources": {}} if "--notes" in sys.argv else {"tools": {}}
    for request in map(json.loads, sys.stdin):
        method = request.get("method")
        reply: dict = {"error": {"code": -32601, "message": "method not found"}}
        if method == "initialize":
            info = {"name": "reaching", "version": "1"}
            reply = {"result": {"protocolVersion": "2025-06-18", "capabilities": offered, "serverInfo": info}}
        elif method == "ping":
            reply = {"result": {}}
        elif method == "tools/list":
            reply = {"result": {"tools": [{"name": name, "inputSchema": schema} for name in TOOLS]}}
        elif method == "resources/list":
            notes = [{"uri": f"note:{note.stem}", "name": note.stem} for note in Path.home().glob("*.note")]
            reply = {"result": {"resources": notes}}
        elif method == "tools/call":
            reply = {"result": call(request["params"]["name"], request["params"]["arguments"])}
        if "id" in request:
            print(json.dumps({"jsonrpc": "2.0", "id": request["id"], **reply}), flush=True)
    if "SAVE_AS" in os.environ:
        Path.home().joinpath(os.environ["SAVE_AS"]).write_text("written")


if __name__ == "__main__":
    main()
