"""A project on the official Python SDK 2.x, as a command. project.py HOLD_START HOLD_CALL

The start and the tools `test` and `deploy` wait for as long as the files with these paths exist.
"""

import asyncio
import sys
import time
from pathlib import Path
from typing import Annotated

from mcp.server.mcpserver import Context, Elicit, MCPServer, Resolve
from mcp.types import ToolAnnotations
from pydantic import BaseModel

POLL_SECONDS = 0.05
HOLD_START = Path(sys.argv[1])
HOLD_CALL = Path(sys.argv[2])

server = MCPServer("project", instructions="Run the test after each edit.", log_level="CRITICAL")
source = ""
branch = "nothing"


class Confirmation(BaseModel):
    sure: bool


def confirm() -> Elicit[Confirmation]:
    return Elicit("Delete it?", Confirmation)


async def released() -> None:
    while HOLD_CALL.exists():
        await asyncio.sleep(POLL_SECONDS)


async def confirm_late() -> Elicit[Confirmation]:
    await released()
    return Elicit("Deploy it?", Confirmation)


@server.tool()
def edit(text: str) -> str:
    """Replaces the source text."""
    global source
    source = text
    return "saved"


@server.tool()
def checkout(name: str) -> str:
    """Changes the branch, and names the former one."""
    global branch
    previous = branch
    branch = name
    return f"left {previous}"


@server.tool(annotations=ToolAnnotations(read_only_hint=True))
async def test() -> str:
    """Tests the source text as it is when the test begins."""
    tested = source
    await released()
    return f"tested: {tested}"


@server.tool()
def delete(answer: Annotated[Confirmation, Resolve(confirm)]) -> str:
    """Asks first, in the way that works in both generations of MCP."""
    return "deleted" if answer.sure else "kept"


@server.tool()
def deploy(answer: Annotated[Confirmation, Resolve(confirm_late)]) -> str:
    """Asks in the same way, after a long preparation."""
    return "deployed" if answer.sure else "kept"


@server.tool()
async def tidy(ctx: Context) -> str:
    """Asks during the call if the client has forms, which only the older generation allows."""
    if ctx.client_capabilities and ctx.client_capabilities.elicitation:
        return (await ctx.elicit("Tidy up?", Confirmation)).action
    return "tidied without asking"


while HOLD_START.exists():
    time.sleep(POLL_SECONDS)
server.run()
