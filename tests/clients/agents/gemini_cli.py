"""Gemini CLI, and the Gemini API."""

import json
import re

INSTRUCTIONS = re.compile(r"tool server '([^']+)':\n---\[start of server instructions\]---\n(.*?)\n---\[end of server instructions", re.DOTALL)


def parts(request):
    return [part for content in request["contents"] for part in content["parts"]]


class GeminiCli:
    def configure(self, home, servers, model_url):
        file = home / ".gemini/settings.json"
        settings = json.loads(file.read_text()) if file.exists() else {}
        entries = settings.setdefault("mcpServers", {})
        for name, server in servers.items():
            entries[name] = {"type": "http", **server} if "url" in server else server
        settings["security"] = {"auth": {"selectedType": "gemini-api-key"}}
        settings["privacy"] = {"usageStatisticsEnabled": False}
        # A script repeats calls on purpose.
        settings["model"] = {"name": "gemini-2.5-pro", "disableLoopDetection": True}
        file.parent.mkdir(exist_ok=True)
        file.write_text(json.dumps(settings))
        variables = {"GOOGLE_GEMINI_BASE_URL": model_url, "GEMINI_API_KEY": "none", "GEMINI_CLI_TRUST_WORKSPACE": "true"}
        return ["--yolo", "--prompt"], variables

    def is_turn(self, path, request):
        return ":streamGenerateContent" in path and bool(request.get("tools"))

    def tools(self, request):
        declarations = [tool for group in request["tools"] for tool in group["functionDeclarations"]]
        return {tool["name"]: tool for tool in declarations if tool["name"].startswith("mcp_")}

    def instructions(self, request):
        return dict(INSTRUCTIONS.findall("\n".join(part.get("text", "") for part in parts(request))))

    def results(self, request):
        """Each response, with the images that follow it."""
        results = []
        for part in parts(request):
            if "functionResponse" in part:
                results.append([part["functionResponse"]["response"]])
            elif "inlineData" in part:
                results[-1].append(part)
        return results

    def events(self, call_id, call):
        if call:
            part = {"functionCall": {"id": call_id, "name": f"mcp_{call['entry']}_{call['tool']}", "args": call["arguments"]}}
        else:
            part = {"text": "Done."}
        return [{"candidates": [{"content": {"role": "model", "parts": [part]}, "finishReason": "STOP"}]}]
