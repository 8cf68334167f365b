"""The npm packages, for `npx troupe-mcp`: one with the program for each architecture, and one that picks it."""

import json
from pathlib import Path

from archives import Entry, tar_gz
from release import MACHINES, NAME, SUMMARY, Linux, Release


def program(built: Release, linux: Linux) -> tuple[str, bytes]:
    """The program for one architecture. npm installs it only where it runs."""
    manifest = {"os": ["linux"], "cpu": [linux.machine.node], "libc": ["glibc"], "preferUnplugged": True}
    files = [Entry("package/troupe", built.program, 0o755), Entry("package/THIRD-PARTY.txt", built.third_party)]
    return _package(built, f"{NAME}-linux-{linux.machine.node}", manifest, files)


def launcher(built: Release) -> tuple[str, bytes]:
    """The package that people name."""
    programs = {f"{NAME}-linux-{machine.node}": built.version for machine in MACHINES.values()}
    manifest = {"bin": {NAME: "troupe.js", "troupe": "troupe.js"}, "engines": {"node": ">=26"}, "optionalDependencies": programs}
    script = Path(__file__).with_name("troupe.js").read_bytes()
    return _package(built, NAME, manifest, [Entry("package/troupe.js", script, 0o755)])


def _package(built: Release, name: str, manifest: dict, files: list[Entry]) -> tuple[str, bytes]:
    manifest = {"name": name, "version": built.version, "description": SUMMARY, "license": "Apache-2.0"} | manifest
    if built.homepage:
        manifest["repository"] = {"type": "git", "url": f"git+{built.homepage}.git"}
    entries = [
        Entry("package/package.json", json.dumps(manifest, indent=2).encode() + b"\n"),
        Entry("package/LICENSE", built.text("LICENSE")),
        *files,
    ]
    return f"{name}-{built.version}.tgz", tar_gz(entries, built.time, built.level)
