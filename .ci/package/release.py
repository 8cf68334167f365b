"""What the packages have in common: the program, the systems that run it, the version and the texts."""

import os
import re
import subprocess
from pathlib import Path
from typing import NamedTuple

import licences

NAME = "troupe-mcp"
SUMMARY = "One address for all MCP servers of an organisation, with chat, registry and access control"


class Machine(NamedTuple):
    """A processor architecture, as each package format calls it."""

    python: str
    node: str
    debian: str


# The keys are the numbers of the architectures in ELF files.
MACHINES = {62: Machine("x86_64", "x64", "amd64"), 183: Machine("aarch64", "arm64", "arm64")}
# The first bytes of a Mach-O file for arm64, and the oldest macOS that Rust builds such programs for.
MACOS_ARM = bytes.fromhex("cffaedfe0c000001")
MACOS_TAG = "macosx_11_0_arm64"


class Linux(NamedTuple):
    """What only the packages for Linux need."""

    machine: Machine
    glibc: str  # the oldest version that the program runs with, such as 2.28
    unit: bytes  # of systemd, for the installed program


class Release(NamedTuple):
    """One built program and all that is packed with it."""

    root: Path
    version: str
    program: bytes
    platform: str  # as in the name of the tarball, such as linux-x86_64
    wheel_platform: str  # as in the name of the wheel
    linux: Linux | None
    third_party: bytes
    homepage: str | None
    time: int  # modification time of all packed files
    level: int  # of compression

    def text(self, path: str) -> bytes:
        """A file of the repository."""
        return (self.root / path).read_bytes()


def read(program: Path, level: int) -> Release:
    """Collects everything for this program."""
    program = program.resolve()
    root = Path(__file__).resolve().parents[2]
    header = program.read_bytes()[:20]
    if header.startswith(MACOS_ARM):
        linux, platform, wheel_platform = None, "macos-arm64", MACOS_TAG
    elif header.startswith(b"\x7fELF") and (machine := MACHINES.get(int.from_bytes(header[18:20], "little"))):
        unit = _output(str(program), "service", "install", "--system", "--program=/usr/bin/troupe", "--dry-run")
        linux = Linux(machine, _glibc(program), unit.encode())
        platform, wheel_platform = f"linux-{machine.python}", f"manylinux_{linux.glibc.replace('.', '_')}_{machine.python}"
    else:
        raise SystemExit(f"{program} is no program for Linux (x86-64, arm64) or macOS (arm64)")
    manifest = (root / "Cargo.toml").read_text()
    return Release(
        root=root,
        version=re.search(r'^\[workspace\.package\]\nversion = "(.+)"$', manifest, re.MULTILINE)[1],
        program=program.read_bytes(),
        platform=platform,
        wheel_platform=wheel_platform,
        linux=linux,
        third_party=licences.third_party(root),
        homepage=_homepage(),
        time=int(os.environ.get("SOURCE_DATE_EPOCH") or _output("git", "-C", str(root), "log", "-1", "--format=%ct")),
        level=level,
    )


def _glibc(program: Path) -> str:
    """The newest glibc version among the symbols that the program imports."""
    symbols = _output("readelf", "--version-info", "--wide", str(program))
    major, minor = max((int(major), int(minor)) for major, minor in re.findall(r"GLIBC_(\d+)\.(\d+)", symbols))
    return f"{major}.{minor}"


def _homepage() -> str | None:
    """The repository's address, which GitHub tells its workflows. npm publishes only packages that name it."""
    server, repository = os.environ.get("GITHUB_SERVER_URL"), os.environ.get("GITHUB_REPOSITORY")
    return f"{server}/{repository}" if server and repository else None


def _output(*command: str) -> str:
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout
