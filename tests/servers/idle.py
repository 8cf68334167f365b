"""An MCP server on the Python SDK and uvicorn, with their default idle limit. idle.py PORT"""
import socket
import sys

import uvicorn
from mcp.server.mcpserver import MCPServer
from mcp.server.transport_security import TransportSecuritySettings

server = MCPServer("idle", log_level="ERROR")


@server.tool()
async def work() -> str:
    return "done"


# Requests name the port of a relay.
app = server.streamable_http_app(transport_security=TransportSecuritySettings(allowed_hosts=["127.0.0.1:*"]))
listener = socket.create_server(("127.0.0.1", int(sys.argv[1])))
print("listening", flush=True)
uvicorn.Server(uvicorn.Config(app, log_level="error")).run([listener])
