"""An MCP server and a REST service behind a filter, a sticky balancer and a proxy that always compresses.

    intranet.py PORT [CERTIFICATE KEY]
"""
import base64
import gzip
import json
import ssl
import sys
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

DOCUMENT = {
    "openapi": "3.0.3",
    "servers": [{"url": "/"}],
    "paths": {f"/{name}": {"get": {"operationId": name, "tags": [f"{name} tag"]}} for name in ["whoami", "revoke"]},
    "components": {"securitySchemes": {"app": {"type": "oauth2", "flows": {"clientCredentials": {"tokenUrl": "/token"}}}}},
}


class Intranet(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    token = 1

    def send(self, status: int, body: object = None, headers: dict | None = None) -> None:
        packed = gzip.compress(json.dumps(body).encode())
        self.send_response(status)
        usual = {"Content-Type": "application/json", "Content-Encoding": "gzip", "Content-Length": len(packed)}
        for name, value in (usual | (headers or {})).items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(packed)

    def do_GET(self) -> None:
        if self.path == "/mcp":
            return self.send(405)
        if self.path == "/openapi.json" and self.headers["X-Tenant"] == "north":
            return self.send(200, DOCUMENT)
        if self.headers["Authorization"] != f"Bearer token-{Intranet.token}":
            return self.send(401)
        Intranet.token += self.path == "/revoke"
        self.send(200, {"user": self.headers["X-User"]})

    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers["Content-Length"]))
        if self.path == "/mcp":
            return self.mcp(json.loads(body))
        if self.path == "/closing":  # closes each connection without notice
            self.mcp(json.loads(body))
            self.close_connection = True
            return time.sleep(0.2)
        if self.headers["Authorization"] != f"Basic {base64.b64encode(b'app:sesame').decode()}" or body != b"grant_type=client_credentials":
            return self.send(401, {"error": "invalid_client"})
        self.send(200, {"access_token": f"token-{Intranet.token}", "token_type": "Bearer", "expires_in": 3600})

    def mcp(self, request: dict) -> None:
        user, cookies = self.headers["X-User"], self.headers.get("Cookie", "")
        results = {
            "initialize": {"protocolVersion": "2025-06-18", "capabilities": {"tools": {}}, "serverInfo": {"name": "intranet", "version": "1"}},
            "ping": {},
            "tools/list": {"tools": [{"name": name, "inputSchema": {"type": "object"}} for name in ["whoami", "scarce"]]},
            "tools/call": {"content": [{"type": "text", "text": f"{user} {cookies}"}]},
        }
        method = request["method"]
        if "id" in request and method not in results:
            return self.send(403)
        if method != "initialize" and "replica=2" not in cookies:
            return self.send(404)
        if "id" not in request:
            return self.send(202)
        if request.get("params", {}).get("name") == "scarce":
            return self.send(429, "quota", {"Retry-After": 42})
        cookie = f"login={user}" if method == "tools/call" else "replica=2; Path=/; HttpOnly"
        self.send(200, {"jsonrpc": "2.0", "id": request["id"], "result": results[method]}, {"Set-Cookie": cookie})


server = ThreadingHTTPServer(("127.0.0.1", int(sys.argv[1])), Intranet)
if sys.argv[2:]:
    context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
    context.load_cert_chain(*sys.argv[2:])
    server.socket = context.wrap_socket(server.socket, server_side=True)
print("listening", flush=True)
server.serve_forever()
