"""A server on the official Python SDK 2.x that asks in the ways of both eras. desk.py [PORT]; without a port, stdio."""

import os
import socket
import sys

import uvicorn
from mcp.server.mcpserver import Context, MCPServer
from mcp.types import ElicitRequest, ElicitRequestFormParams, InputRequiredResult
from pydantic import BaseModel

server = MCPServer("desk", log_level="ERROR")
signed = 0


class Signature(BaseModel):
    username: str


@server.tool()
async def sign(ctx: Context) -> str:
    """Asks during the call, which only the older era allows. Counts its runs."""
    global signed
    signed += 1
    return (await ctx.elicit("Who signs?", Signature)).data.username


@server.tool()
async def confirm(ctx: Context) -> str | InputRequiredResult:
    """Returns its question, which only the newer era allows."""
    if ctx.input_responses:
        return ctx.input_responses["sure"].action
    form = ElicitRequestFormParams(message="Sure?", requested_schema=Signature.model_json_schema())
    return InputRequiredResult(input_requests={"sure": ElicitRequest(params=form)})


@server.tool()
async def folder(ctx: Context) -> str:
    """Asks for roots during the call."""
    return str((await ctx.session.list_roots()).roots[0].uri)


@server.tool()
async def state() -> str:
    return f"process {os.getpid()}, signed {signed}"


@server.tool()
async def session(ctx: Context) -> str:
    return ctx.request_context.request.headers.get("mcp-session-id", "none")


if len(sys.argv) == 1:
    server.run()
else:
    listener = socket.create_server(("127.0.0.1", int(sys.argv[1])))
    print("listening", flush=True)
    uvicorn.Server(uvicorn.Config(server.streamable_http_app(), log_level="error")).run([listener])
