"""Runs a real agent against a model that calls the tools which a test dictates, and prints what the agent sends to that model.

    main.py claude-code|codex|gemini-cli HOME SERVERS PROGRAM…

SERVERS is a JSON object of MCP servers, each {"command", "args", "env"} or {"url", "headers"}. They are added to the entries that
`troupe client add` has written in HOME. Each line of standard input is a call: {"entry", "tool", "arguments"}. Each line of standard
output describes a request to the model, first the one before any call: {"tools", "instructions", "result"}. The end of the input ends
the conversation.

The first turn waits for all servers. With the variable AGENT_DEFAULT_WAITS, Codex waits only as long as its configuration says.

Agents ask for outside hosts, so this program refuses to run where there is more than loopback.
"""

import json
import os
import socket
import subprocess
import sys
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from claude_code import ClaudeCode
from codex import Codex
from gemini_cli import GeminiCli

AGENTS = {"claude-code": ClaudeCode, "codex": Codex, "gemini-cli": GeminiCli}


class Script:
    """The model's turns. An agent that repeats a request gets the same answer."""

    def __init__(self, agent):
        self.agent = agent
        self.calls = []
        self.lock = threading.Lock()

    def answer(self, request):
        results = self.agent.results(request)
        turn = len(results)
        with self.lock:
            if turn == len(self.calls):
                seen = {
                    "tools": self.agent.tools(request),
                    "instructions": self.agent.instructions(request),
                    "result": results[-1] if results else None,
                }
                print(json.dumps(seen), flush=True)
                line = sys.stdin.readline()
                self.calls.append(json.loads(line) if line else None)
        return self.agent.events(f"call_{turn}", self.calls[turn])


class Model(BaseHTTPRequestHandler):
    def do_POST(self):
        request = json.loads(self.rfile.read(int(self.headers["content-length"])))
        # Agents also count tokens and ask for summaries.
        if not self.server.script.agent.is_turn(self.path, request):
            self.send_error(404)
            return
        body = ""
        for event in self.server.script.answer(request):
            if "type" in event:
                body += f"event: {event['type']}\n"
            body += f"data: {json.dumps(event)}\n\n"
        self.send_response(200)
        self.send_header("content-type", "text/event-stream")
        self.send_header("content-length", str(len(body)))
        self.end_headers()
        self.wfile.write(body.encode())

    def log_message(self, *_):
        pass


def main(name, home, servers, *program):
    if [interface for _, interface in socket.if_nameindex()] != ["lo"]:
        sys.exit("agents run only in a network namespace that has nothing but loopback")
    agent = AGENTS[name]()
    model = ThreadingHTTPServer(("127.0.0.1", 0), Model)
    model.script = Script(agent)
    threading.Thread(target=model.serve_forever, daemon=True).start()
    arguments, variables = agent.configure(Path(home), json.loads(servers), f"http://127.0.0.1:{model.server_port}")
    environment = {"HOME": home, "TMPDIR": home, "PATH": os.environ["PATH"], **variables}
    command = [*program, *arguments, "Do the job."]
    return subprocess.run(command, env=environment, stdin=subprocess.DEVNULL, stdout=sys.stderr).returncode


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
