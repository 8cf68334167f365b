"""The Python wheel, for `uvx troupe-mcp` and `pip install troupe-mcp`."""

import re

import archives
from archives import Entry
from release import NAME, SUMMARY, Release

# `uvx troupe-mcp` runs the command that is named like the package.
ALIAS = b'#!/bin/sh\nexec "$(dirname -- "$0")/troupe" "$@"\n'
DESCRIPTION = """\
Troupe connects people and AI clients to all MCP servers of an organisation. One program contains the registry, the
gateway, the assistant, the web UI and the command line.

    uvx troupe-mcp up                 # starts a node and prints its address
    uvx troupe-mcp ask "what time is it in Tokyo?"
"""


def wheel(built: Release) -> tuple[str, bytes]:
    version = re.sub(r"-(a|b|rc)[a-z]*\.?(\d+)$", r"\1\2", built.version)  # 1.0.0-rc.1 is 1.0.0rc1 in Python
    stem = f"{NAME.replace('-', '_')}-{version}"
    tag = f"py3-none-{built.wheel_platform}"
    metadata = [
        "Metadata-Version: 2.4",
        f"Name: {NAME}",
        f"Version: {version}",
        f"Summary: {SUMMARY}",
        "License-Expression: Apache-2.0",
        "License-File: LICENSE",
        "License-File: THIRD-PARTY.txt",
        *([f"Project-URL: Source, {built.homepage}"] if built.homepage else []),
        "Description-Content-Type: text/markdown",
        "",
        DESCRIPTION,
    ]
    information = f"{stem}.dist-info"
    entries = [
        Entry(f"{stem}.data/scripts/troupe", built.program, 0o755),
        Entry(f"{stem}.data/scripts/{NAME}", ALIAS, 0o755),
        Entry(f"{information}/licenses/LICENSE", built.text("LICENSE")),
        Entry(f"{information}/licenses/THIRD-PARTY.txt", built.third_party),
        Entry(f"{information}/METADATA", "\n".join(metadata).encode()),
        Entry(f"{information}/WHEEL", f"Wheel-Version: 1.0\nGenerator: troupe\nRoot-Is-Purelib: false\nTag: {tag}\n".encode()),
    ]
    return f"{stem}-{tag}.whl", archives.wheel(entries, f"{information}/RECORD", built.time, built.level)
