"""A server on the official Python SDK 2.x (stdio) whose tools ask the user and report progress."""

from mcp.server.mcpserver import Context, MCPServer
from pydantic import BaseModel

server = MCPServer("orders")


class Signature(BaseModel):
    name: str


@server.tool()
async def cancel(order: int, ctx: Context) -> str:
    """Cancels an order once the user has signed for it."""
    answer = await ctx.elicit(f"Who cancels order {order}?", Signature)
    return f"cancelled by {answer.data.name}" if answer.action == "accept" else answer.action


@server.tool()
async def pack(parcels: int, ctx: Context) -> dict[str, int]:
    """Packs parcels one after the other."""
    for parcel in range(1, parcels + 1):
        await ctx.report_progress(parcel, parcels, f"parcel {parcel}")
    return {"packed": parcels}


@server.resource("orders://{order}/state")
def state(order: int) -> str:
    return f"order {order} is open"


server.run()
