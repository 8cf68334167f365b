"""A shop without state, on FastMCP 4, as a command. It asks as FastMCP's manual shows, which only the newer generation of MCP allows."""

from fastmcp import Context, FastMCP
from mcp.types import ElicitRequest, ElicitRequestFormParams, InputRequiredResult

server = FastMCP("shop")


@server.tool
def total(price: float, count: int) -> dict[str, float]:
    """The price of several pieces."""
    return {"total": price * count}


@server.tool
async def order(ctx: Context) -> str | InputRequiredResult:
    """Orders after a confirmation."""
    if ctx.input_responses:
        return ctx.input_responses["sure"].action
    schema = {"type": "object", "properties": {"sure": {"type": "boolean"}}}
    form = ElicitRequestFormParams(message="Order?", requested_schema=schema)
    return InputRequiredResult(input_requests={"sure": ElicitRequest(params=form)})


server.run(show_banner=False, log_level="critical")
