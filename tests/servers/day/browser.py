"""A command that keeps one page open in its process, on the official Python SDK 2.x."""

import asyncio

from mcp.server.mcpserver import MCPServer

server = MCPServer("browser", log_level="CRITICAL")
open_page = "nothing"


@server.tool()
def visit(name: str) -> str:
    """Opens a page, and names the page that was open before."""
    global open_page
    previous = open_page
    open_page = name
    return f"left {previous}"


@server.tool()
async def wait(seconds: float) -> str:
    """Waits without reporting progress."""
    await asyncio.sleep(seconds)
    return "waited"


server.run()
