"""Calls tools in one session of the Python SDK `mcp` 1.x: `python_1_calls.py URL KEY TOOL...`.

Prints the results as a JSON list. A result with a link gets the linked text as `linked`.
"""

import json
import sys

import anyio
from mcp import ClientSession
from mcp.client.streamable_http import streamablehttp_client


async def main(url: str, key: str, *tools: str) -> None:
    results = []
    async with (
        streamablehttp_client(url, headers={"Authorization": f"Bearer {key}"}) as streams,
        ClientSession(streams[0], streams[1]) as session,
    ):
        with anyio.fail_after(120):
            await session.initialize()
            for tool in tools:
                result = await session.call_tool(tool, {})
                results.append(result.model_dump(mode="json", exclude_none=True))
                for item in result.content:
                    if item.type == "resource_link":
                        results[-1]["linked"] = (await session.read_resource(item.uri)).contents[0].text
    print(json.dumps(results))


anyio.run(main, *sys.argv[1:])
