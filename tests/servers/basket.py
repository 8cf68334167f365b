"""A basket for each MCP session, on the official Python SDK 2.x, which has both eras. basket.py PORT"""

import asyncio
import socket
import sys

import uvicorn
from mcp.server.mcpserver import Context, MCPServer

server = MCPServer("basket", log_level="CRITICAL")
baskets: dict[str, list[str]] = {}


@server.tool()
async def add(ctx: Context, item: str) -> str:
    """Lists the basket after adding the item. A request without a session has an empty one."""
    session = ctx.request_context.request.headers.get("mcp-session-id")
    basket = baskets.setdefault(session, []) if session else []
    basket.append(item)
    return " ".join(basket)


@server.tool()
async def weigh() -> str:
    """Takes a second."""
    await asyncio.sleep(1)
    return "light"


listener = socket.create_server(("127.0.0.1", int(sys.argv[1])))
print("listening", flush=True)
uvicorn.Server(uvicorn.Config(server.streamable_http_app(), log_level="critical")).run([listener])
