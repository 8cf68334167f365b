"""A cart for each MCP session, on FastMCP 3 or 4. It listens on the port in the variable PORT."""

import os

from fastmcp import Context, FastMCP

server = FastMCP("cart")


@server.tool
async def add(ctx: Context, item: str) -> str:
    """Puts an item into the cart, and lists the cart."""
    cart = [*(await ctx.get_state("cart") or []), item]
    await ctx.set_state("cart", cart)
    return "cart: " + ", ".join(cart)


server.run("http", host=os.environ.get("HOST", "127.0.0.1"), port=int(os.environ["PORT"]), show_banner=False, log_level="critical")
