"""Codex, and OpenAI's Responses API."""

import json
import os
import re
import tomllib

# Codex begins each result with the time that the call took.
DURATION = re.compile(r"\AWall time: [\d.]+ seconds\n")


def toml(value):
    if isinstance(value, dict):
        return "{" + ", ".join(f"{json.dumps(key)} = {toml(item)}" for key, item in value.items()) + "}"
    return json.dumps(value)


def namespaces(request):
    return [tool for tool in request["tools"] if tool["type"] == "namespace" and tool["name"].startswith("mcp__")]


def without_duration(output):
    if isinstance(output, str):
        return DURATION.sub("", output)
    return [{**part, "text": without_duration(part["text"])} if "text" in part else part for part in output]


class Codex:
    def configure(self, home, servers, model_url):
        file = home / ".codex/config.toml"
        written = tomllib.loads(file.read_text())["mcp_servers"] if file.exists() else {}
        settings = {"model": "scripted", "model_provider": "scripted"}
        settings["model_providers.scripted"] = {"name": "scripted", "base_url": f"{model_url}/v1"}
        for name, server in servers.items():
            for key, value in server.items():
                settings[f"mcp_servers.{name}.{'http_headers' if key == 'headers' else key}"] = value
        for name in [*written, *servers]:
            settings[f"mcp_servers.{name}.default_tools_approval_mode"] = "approve"
            if "AGENT_DEFAULT_WAITS" in os.environ:
                continue
            # The first turn waits for the servers, also on a busy machine.
            settings[f"mcp_servers.{name}.required"] = True
            settings[f"mcp_servers.{name}.startup_timeout_sec"] = 120
        return ["exec", "--skip-git-repo-check", *(f"--config={key}={toml(value)}" for key, value in settings.items())], {}

    def is_turn(self, path, request):
        return path == "/v1/responses" and bool(request.get("tools"))

    def tools(self, request):
        tools = {}
        for namespace in namespaces(request):
            for tool in namespace["tools"]:
                name = f"{namespace['name']}__{tool['name']}"
                tools[name] = {**tool, "name": name}
        return tools

    def instructions(self, request):
        described = [each for each in namespaces(request) if each["description"] != f"Tools in the {each['name']} namespace."]
        return {namespace["name"].removeprefix("mcp__"): namespace["description"] for namespace in described}

    def results(self, request):
        return [without_duration(item["output"]) for item in request["input"] if item.get("type") == "function_call_output"]

    def events(self, call_id, call):
        if call:
            item = {"type": "function_call", "call_id": call_id, "namespace": f"mcp__{call['entry']}"}
            item["name"] = call["tool"].replace("-", "_")
            item["arguments"] = json.dumps(call["arguments"])
        else:
            item = {"type": "message", "role": "assistant", "content": [{"type": "output_text", "text": "Done."}]}
        response = {"id": f"response_{call_id}"}
        return [
            {"type": "response.created", "response": response},
            {"type": "response.output_item.done", "item": item},
            {"type": "response.completed", "response": response},
        ]
