"""A command on the official Python SDK 2.x that asks during a call, which only the older generation of MCP allows."""

from mcp.server.mcpserver import Context, MCPServer
from pydantic import BaseModel

server = MCPServer("desk", log_level="CRITICAL")


class Confirmation(BaseModel):
    sure: bool


@server.tool()
async def remove(ctx: Context, item: str) -> str:
    """Removes an item after a confirmation."""
    return (await ctx.elicit(f"Remove {item}?", Confirmation)).action


server.run()
