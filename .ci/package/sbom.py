"""The software bill of materials, in CycloneDX 1.6: the crates in the program, and the npm packages in its web UI."""

import json
import re
from urllib.parse import quote

import licences
import release

BUNDLED_PACKAGE = re.compile(r"^## (\S+) - (\d\S*)(?: \((.+)\))?$", re.MULTILINE)


def document(built: release.Release) -> tuple[str, bytes]:
    components = [_library("cargo", crate["name"], crate["version"], crate["license"]) for crate in licences.linked_crates(built.root)]
    bundled = BUNDLED_PACKAGE.findall((built.root / "web/dist/licenses.md").read_text())
    if not bundled:
        raise SystemExit("web/dist/licenses.md names no package: run `make web`")
    components += [_library("npm", *package) for package in bundled]
    content = {
        "bomFormat": "CycloneDX",
        "specVersion": "1.6",
        "version": 1,
        "metadata": {"component": {"type": "application", "name": "troupe", "version": built.version}},
        "components": sorted(components, key=lambda component: component["purl"]),
    }
    return f"troupe-{built.version}-{built.platform}.cdx.json", (json.dumps(content, indent=1) + "\n").encode()


def _library(ecosystem: str, name: str, version: str, licence: str | None) -> dict:
    purl = f"pkg:{ecosystem}/{quote(name)}@{quote(version)}"
    component: dict = {"type": "library", "bom-ref": purl, "name": name, "version": version, "purl": purl}
    if licence:
        # Older crates separate alternatives with a slash.
        component["licenses"] = [{"expression": re.sub(r" */ *", " OR ", licence)}]
    return component
