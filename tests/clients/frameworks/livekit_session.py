"""LiveKit Agents against a node's Realtime API, without a room: `livekit_session.py URL KEY`.

The agent greets, the person approves one change and then stays silent. Prints what the agent has said, as a JSON list.
"""

import asyncio
import json
import sys

import aiohttp
from livekit.agents import Agent, AgentSession
from livekit.plugins.openai.realtime import RealtimeModel


async def converse(url: str, key: str) -> list[str]:
    async with aiohttp.ClientSession() as http:
        model = RealtimeModel(model="troupe", base_url=url, api_key=key, modalities=["text"], http_session=http)
        session: AgentSession[None] = AgentSession(llm=model)
        await session.start(Agent(instructions="You are the assistant of a laboratory."))
        await session.generate_reply(instructions="Greet the person.")
        await session.generate_reply(user_input="Discard the old samples.")
        await session.generate_reply(user_input="yes")
        # What programs do when a person falls silent.
        await session.generate_reply(instructions="Ask whether the person is still there.")
        await session.generate_reply()
        messages = [item for item in session.history.items if item.type == "message"]
        await session.aclose()
        return [message.text_content or "" for message in messages if message.role == "assistant"]


if __name__ == "__main__":
    print(json.dumps(asyncio.run(converse(*sys.argv[1:]))))
