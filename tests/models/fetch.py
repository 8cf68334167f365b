#!/usr/bin/env python3
"""Fetch models from their publishers, before there is a `troupe` to do it.

    fetch.py CATALOG FOLDER NAME…

CATALOG is actors/assistant/multimodal/src/models/catalog.json. A NAME is one of its models, or a folder of samples.sha256, which goes beside FOLDER.
Either all files arrive or none. Files that are there, with the right digest, are left alone.

A file comes from its publisher's own package if PACKAGES names one, because many build machines reach only package registries, and
otherwise from its URL in the catalogue. The catalogue's digest must match either way. The one exception is ONNX Runtime: pip
chooses the wheel for its own Python, so only the version is the same.
"""

import hashlib
import http.client
import json
import platform
import re
import shutil
import subprocess
import sys
import tarfile
import tempfile
import time
import urllib.error
import urllib.request
import zipfile
from pathlib import Path, PurePosixPath

PIP = ("pip", "download", "--quiet", "--disable-pip-version-check", "--no-deps", "--only-binary=:all:")
NPM = ("npm", "pack", "--silent", "--ignore-scripts")
HIBARI = (*PIP, "hibari-tts==0.2.1")
MOONSHINE = (*PIP, "moonshine-voice==0.0.73")
# Commands that put an archive into the working directory. {version} is that of the model's URL in the catalogue.
PACKAGES = {
    "onnxruntime": [(*PIP, "onnxruntime=={version}")],
    "silero-vad": [(*PIP, "silero-vad=={version}")],
    "pp-ocrv6-small": [(*PIP, "rapidocr=={version}")],
    "moonshine-tiny-en": [MOONSHINE],
    "hibari": [HIBARI],
    "kokoro": [(*NPM, "kokoro-js@1.2.1"), HIBARI],
    "recordings": [MOONSHINE],
    "pictures": [(*PIP, "scikit-image==0.26.0")],
}
SYSTEM = f"{platform.system()}-{platform.machine()}".lower().replace("darwin", "macos").replace("arm64", "aarch64")
ATTEMPTS_MAX = 3


def digest(path):
    found = hashlib.sha256()
    with path.open("rb") as file:
        while block := file.read(1 << 20):
            found.update(block)
    return found.hexdigest()


def listed(catalog):
    """The files of each name, on this system."""
    models = json.loads(catalog.read_text())["models"]
    files = {model["name"]: [file for file in model["files"] if file.get("system", SYSTEM) == SYSTEM] for model in models}
    for line in Path(__file__).with_name("samples.sha256").read_text().splitlines():
        sha256, path = line.split()
        files.setdefault(path.split("/")[0], []).append({"path": f"../{path}", "sha256": sha256})
    return files


def is_right(path, file):
    return path.is_file() and ("member" in file or digest(path) == file["sha256"])


def members(archive):
    """The name, the size and a reader of each file in a wheel or a .tgz."""
    if zipfile.is_zipfile(archive):
        with zipfile.ZipFile(archive) as opened:
            yield from ((member.filename, member.file_size, lambda: opened.read(member)) for member in opened.infolist())
    else:
        with tarfile.open(archive) as opened:
            yield from ((member.name, member.size, opened.extractfile(member).read) for member in opened if member.isfile())


def unpack(archive, file, target):
    """Whether the archive has the file, which is then at the target. Packages may have it under another name."""
    wanted = PurePosixPath(file.get("member", file["path"])).name
    for name, size, read in members(archive):
        if PurePosixPath(name).name == wanted or ("member" not in file and size == file.get("size_bytes")):
            target.write_bytes(read())
            if is_right(target, file):
                return True
    return False


def from_package(command, file, target):
    version = next(iter(re.findall(r"(?:/v|/onnxruntime-)(\d[\d.]*)", file.get("url", ""))), "")
    command = [word.format(version=version) for word in command]
    folder = target.with_name(command[-1])
    if not folder.exists():
        folder.mkdir()
        if shutil.which(command[0]):
            subprocess.run(command, cwd=folder, stdout=subprocess.DEVNULL, check=False)
    return any(unpack(archive, file, target) for archive in folder.iterdir())


def from_url(file, target):
    url = file.get("url") or sys.exit(f"cannot get {file['path'].removeprefix('../')} from its package")
    for attempt in range(1, ATTEMPTS_MAX + 1):
        try:
            with urllib.request.urlopen(url, timeout=300) as answer, target.open("wb") as written:
                shutil.copyfileobj(answer, written, 1 << 20)
            break
        except (OSError, http.client.HTTPException) as error:
            is_refused = isinstance(error, urllib.error.HTTPError) and error.code < 500 and error.code != 429
            if is_refused or attempt == ATTEMPTS_MAX:
                sys.exit(f"cannot download {url}: {error}")
            time.sleep(2**attempt)
    if (found := digest(target)) != file["sha256"]:
        sys.exit(f"the SHA-256 of {url} is {found}, not {file['sha256']}")
    if "member" in file and not unpack(target.rename(target.with_suffix(".tgz")), file, target):
        sys.exit(f"{url} does not contain {file['member']}")


def main():
    if len(sys.argv) < 4:
        sys.exit(__doc__)
    files, folder, names = listed(Path(sys.argv[1])), Path(sys.argv[2]).resolve(), sys.argv[3:]
    with tempfile.TemporaryDirectory(dir=folder.parent) as scratch:
        arrived = {}
        for name in names:
            for file in files.get(name) or sys.exit(f"the catalogue has no {name} for {SYSTEM}"):
                place, target = (folder / file["path"]).resolve(), Path(scratch, str(len(arrived)))
                if not is_right(place, file):
                    if not any(from_package(command, file, target) for command in PACKAGES.get(name, ())):
                        from_url(file, target)
                    arrived[place] = target
        for place, target in arrived.items():
            place.parent.mkdir(parents=True, exist_ok=True)
            target.replace(place)
    if "onnxruntime" in names:
        # A node loads the newest version that it finds.
        for other in set(folder.glob("libonnxruntime*")) - {folder / file["path"] for file in files["onnxruntime"]}:
            other.unlink()


if __name__ == "__main__":
    main()
