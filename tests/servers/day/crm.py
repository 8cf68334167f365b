"""A FastMCP server that can break.

As a command, its tool `spoil` breaks the others until the process restarts. With PORT, it listens at HOST behind a gateway that
follows the files in STATE: `token` has the valid token, and tool calls get HTTP 503 while `maintenance` exists.
"""
import asyncio
import os
from pathlib import Path

import uvicorn
from fastmcp import FastMCP
from fastmcp.exceptions import ToolError
from starlette.middleware import Middleware
from starlette.middleware.base import BaseHTTPMiddleware, RequestResponseEndpoint
from starlette.requests import Request
from starlette.responses import PlainTextResponse, Response

server = FastMCP("crm")
spoiled = asyncio.Event()


@server.tool(annotations={"readOnlyHint": True})
async def spoil() -> str:
    spoiled.set()
    return "done"


@server.tool(annotations={"readOnlyHint": True})
async def find() -> str:
    if spoiled.is_set():
        raise ToolError("the database connection is closed")
    return "done"


@server.tool(annotations={"readOnlyHint": True})
async def report() -> str:
    if spoiled.is_set():
        await asyncio.Event().wait()
    return "done"


async def gateway(request: Request, call_next: RequestResponseEndpoint) -> Response:
    state = Path(os.environ["STATE"])
    token = request.headers.get("authorization", "").removeprefix("Bearer ")
    if token != (state / "token").read_text():
        return PlainTextResponse(f"The access token {token} expired", 401)
    if (state / "maintenance").exists() and b'"tools/call"' in await request.body():
        return PlainTextResponse("Down for maintenance", 503)
    return await call_next(request)


if "PORT" in os.environ:
    app = server.http_app(middleware=[Middleware(BaseHTTPMiddleware, dispatch=gateway)])
    uvicorn.run(app, host=os.environ["HOST"], port=int(os.environ["PORT"]), log_level="warning")
else:
    server.run(show_banner=False, log_level="CRITICAL")
