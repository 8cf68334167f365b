"""Claude Code, and Anthropic's Messages API."""

import json
import re
import shlex

INSTRUCTIONS = re.compile(r"# MCP Server Instructions\n(.*?)\nThe following skills are available", re.DOTALL)
# Claude Code saves each image under a random name.
IMAGE_FILE = re.compile(r"\[Image: source: [^\]]+\]")
# The user agrees to every form.
AGREEMENT = {"hookSpecificOutput": {"hookEventName": "Elicitation", "action": "accept", "content": {"sure": True}}}


def blocks(request):
    for message in request["messages"]:
        content = message["content"]
        yield from [{"type": "text", "text": content}] if isinstance(content, str) else content


class ClaudeCode:
    def configure(self, home, servers, model_url):
        file = home / ".claude.json"
        configuration = json.loads(file.read_text()) if file.exists() else {}
        entries = configuration.setdefault("mcpServers", {})
        for name, server in servers.items():
            entries[name] = {"type": "http" if "url" in server else "stdio", **server}
        file.write_text(json.dumps(configuration))
        self.entries = list(entries)
        agree = {"type": "command", "command": shlex.join(["echo", json.dumps(AGREEMENT)])}
        settings = {"permissions": {"allow": [f"mcp__{name}" for name in entries]}, "hooks": {"Elicitation": [{"hooks": [agree]}]}}
        variables = {
            "ANTHROPIC_BASE_URL": model_url,
            "ANTHROPIC_API_KEY": "none",
            "CLAUDE_CODE_DISABLE_NONESSENTIAL_TRAFFIC": "1",
            "ENABLE_TOOL_SEARCH": "false",
            # The first turn waits for the servers, also on a busy machine.
            "MCP_CONNECTION_NONBLOCKING": "false",
            "MCP_CONNECT_TIMEOUT_MS": "120000",
            "MCP_TIMEOUT": "120000",
        }
        return ["--settings", json.dumps(settings), "--permission-mode", "default", "--print"], variables

    def is_turn(self, path, request):
        return path.partition("?")[0] == "/v1/messages" and bool(request.get("tools"))

    def tools(self, request):
        return {tool["name"]: tool for tool in request["tools"] if tool["name"].startswith("mcp__")}

    def instructions(self, request):
        sections = INSTRUCTIONS.findall("\n".join(block.get("text", "") for block in blocks(request)))
        # Instructions have headings of their own.
        _, *parts = re.split(f"\n## ({'|'.join(self.entries)})\n", "".join(sections))
        return {entry: text.strip() for entry, text in zip(parts[::2], parts[1::2])}

    def results(self, request):
        results = [block for block in blocks(request) if block["type"] == "tool_result"]
        shown = [{"content": result["content"], "is_error": result.get("is_error", False)} for result in results]
        return json.loads(IMAGE_FILE.sub("[Image: source: FILE]", json.dumps(shown)))

    def events(self, call_id, call):
        if call:
            block = {"type": "tool_use", "id": call_id, "name": f"mcp__{call['entry']}__{call['tool']}", "input": {}}
            delta = {"type": "input_json_delta", "partial_json": json.dumps(call["arguments"])}
        else:
            block = {"type": "text", "text": ""}
            delta = {"type": "text_delta", "text": "Done."}
        usage = {"input_tokens": 1, "output_tokens": 1}
        message = {"id": f"msg_{call_id}", "type": "message", "role": "assistant", "model": "scripted", "content": [], "usage": usage}
        return [
            {"type": "message_start", "message": message},
            {"type": "content_block_start", "index": 0, "content_block": block},
            {"type": "content_block_delta", "index": 0, "delta": delta},
            {"type": "content_block_stop", "index": 0},
            {"type": "message_delta", "delta": {"stop_reason": "tool_use" if call else "end_turn"}, "usage": usage},
            {"type": "message_stop"},
        ]
