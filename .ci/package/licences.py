"""The licences of everything that the program contains."""

import json
import re
import subprocess
from pathlib import Path

LICENCE_FILE = re.compile(r"(un)?licen[cs]e|copying|copyright|notice", re.IGNORECASE)
SOURCE_FILE = {".rs", ".c", ".h", ".cc", ".go", ".py", ".html"}


def third_party(root: Path) -> bytes:
    """Names, versions and sources of all libraries, then each licence text once."""
    crates = sorted(linked_crates(root), key=lambda crate: (crate["name"], crate["version"]))
    texts: dict[str, tuple[str, list[str]]] = {}
    for crate in crates:
        folder = Path(crate["manifest_path"]).parent
        for file in sorted(folder.rglob("*")):
            if LICENCE_FILE.match(file.name) and file.suffix not in SOURCE_FILE and file.is_file():
                text = file.read_text(errors="replace").strip()
                owners = texts.setdefault(" ".join(text.split()), (text, []))[1]
                owner = f"{crate['name']} {crate['version']}"
                if owner not in owners:
                    owners.append(owner)
    bundled = sorted((root / "web/dist").glob("*license*"))
    if not bundled:
        raise SystemExit("web/dist has no licenses.md: run `make web`")

    parts = ["Third-party software in Troupe\n\nThe program contains these libraries. Their sources are at the given addresses.\n"]
    for crate in crates:
        source = f"https://crates.io/crates/{crate['name']}/{crate['version']}"
        parts.append(f"{crate['name']} {crate['version']}: {crate['license'] or 'see below'}; {source}")
    parts.append("The Rust standard library: MIT OR Apache-2.0; https://github.com/rust-lang/rust")
    for text, owners in texts.values():
        parts.append(f"\n{'=' * 80}\n{', '.join(owners)}\n\n{text}")
    parts += [f"\n{'=' * 80}\nWeb UI\n\n{file.read_text().strip()}" for file in bundled]
    return ("\n".join(parts) + "\n").encode()


def linked_crates(root: Path) -> list[dict]:
    """All crates from registries that are linked into the program."""
    host = re.search(r"^host: (.+)$", _run(root, "rustc", "-vV"), re.MULTILINE)[1]
    metadata = json.loads(_run(root, "cargo", "metadata", "--format-version=1", "--locked", f"--filter-platform={host}"))
    packages = {package["id"]: package for package in metadata["packages"]}
    nodes = {node["id"]: node for node in metadata["resolve"]["nodes"]}
    open_ids = [id for id, package in packages.items() if package["name"] == "troupe" and not package["source"]]
    linked = set()
    while open_ids:
        id = open_ids.pop()
        if id in linked or any(target["kind"] == ["proc-macro"] for target in packages[id]["targets"]):
            continue
        linked.add(id)
        open_ids += [
            dependency["pkg"]
            for dependency in nodes[id]["deps"]
            if any(kind["kind"] is None for kind in dependency["dep_kinds"])
        ]
    return [packages[id] for id in linked if packages[id]["source"]]


def _run(root: Path, *command: str) -> str:
    return subprocess.run(command, cwd=root, check=True, stdout=subprocess.PIPE, text=True).stdout
