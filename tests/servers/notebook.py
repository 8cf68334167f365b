"""An MCP server (2025-06-18, stdio) that keeps notes below HOME. See tests/e2e/cluster/homes/notebook.rs.

    notebook.py STORE [FILE]

The nodes of a test share one disk, so an absolute FILE is below HOME, too. Each call has its own thread. The process ends as soon as
its input does, as those of the Python SDK do.
"""
import json
import os
import sqlite3
import sys
import threading
from contextlib import closing
from pathlib import Path

SAVE_AFTER_S = 1.5
HOME = Path.home()
FILE = HOME / (sys.argv[2] if len(sys.argv) > 2 else "notes").lstrip("/")
ENDED = " ended"
lock = threading.Lock()
released = threading.Event()


class Lines:
    """Appends each note to a file."""

    unsaved = 0

    def add(self, note):
        FILE.parent.mkdir(parents=True, exist_ok=True)
        with FILE.open("a") as file:
            file.write(f"{note}\n")

    def notes(self):
        lines = FILE.read_bytes().split(b"\n") if FILE.exists() else []
        return [line.decode() for line in lines if line and not line.startswith(b"#")]

    def fill(self, files, bytes_each):
        """Adds a line that is no note, and cannot be compressed, to so many files. The first has the notes."""
        for number in range(files):
            with (HOME / f"padding-{number}" if number else FILE).open("ab") as file:
                file.write(b"#" + os.urandom(bytes_each - 2).replace(b"\n", b" ") + b"\n")


class Late(Lines):
    """Answers from its memory, and saves each note a while after its answer."""

    def __init__(self):
        self.known = super().notes()

    def add(self, note):
        self.known.append(note)
        self.unsaved += 1
        threading.Timer(SAVE_AFTER_S, self.save, [note]).start()

    def save(self, note):
        with lock:
            super().add(note)
            self.unsaved -= 1

    def notes(self):
        return self.known


class Wal(Lines):
    """Never closes its database, so the latest notes are only in the write-ahead log."""

    def __init__(self):
        self.database = sqlite3.connect(FILE.with_suffix(".db"), isolation_level=None, check_same_thread=False)
        assert self.database.execute("PRAGMA journal_mode = WAL").fetchone() == ("wal",)
        self.database.execute("PRAGMA wal_autocheckpoint = 50")
        self.database.execute("CREATE TABLE IF NOT EXISTS notes (note TEXT UNIQUE)")

    def add(self, note):
        self.database.execute("INSERT INTO notes VALUES (?)", [note])

    def notes(self):
        assert self.database.execute("PRAGMA integrity_check").fetchall() == [("ok",)]
        return [note for (note,) in self.database.execute("SELECT note FROM notes")]


class Database(Lines):
    """Opens its database for each call, as the reference server for SQLite does."""

    def run(self, statement, values=()):
        with closing(sqlite3.connect(FILE.with_suffix(".db"), isolation_level=None)) as database:
            database.execute("CREATE TABLE IF NOT EXISTS notes (note TEXT, padding BLOB)")
            return database.execute(statement, values).fetchall()

    def add(self, note):
        self.run("INSERT INTO notes VALUES (?, NULL)", [note])

    def notes(self):
        return [note for (note,) in self.run("SELECT note FROM notes WHERE note IS NOT NULL")]

    def fill(self, _, bytes_each):
        rows = "WITH RECURSIVE rows (n) AS (VALUES (1) UNION ALL SELECT n + 1 FROM rows WHERE n < ?)"
        self.run(f"{rows} INSERT INTO notes SELECT NULL, randomblob(1000) FROM rows", [bytes_each // 1024])


class Nothing(Lines):
    """Has no files."""

    def add(self, note):
        pass

    def notes(self):
        return []


store = {"lines": Lines, "late": Late, "wal": Wal, "database": Database, "nothing": Nothing}[sys.argv[1]]()


def add(note):
    with lock:
        store.add(note)


def add_slowly(note, seconds=None):
    """Leaves a file half written for so long, or until `release`."""
    with (HOME / f"{note}.slow").open("w") as file:
        file.write(note)
        file.flush()
        released.wait(seconds)
        file.write(ENDED)


def release():
    global released
    waited_for, released = released, threading.Event()
    waited_for.set()


def fill(files, bytes_each):
    store.fill(files, bytes_each)


def read():
    slow = {path.stem: path.read_text().endswith(ENDED) for path in HOME.glob("*.slow")}
    with lock:
        notes = store.notes() + [note for note in slow if slow[note]]
        return {"notes": notes, "half_written": [note for note in slow if not slow[note]], "unsaved": store.unsaved}


TOOLS = {tool.__name__: tool for tool in [add, add_slowly, release, fill, read]}


def call(name, arguments):
    try:
        return {"content": [{"type": "text", "text": json.dumps(TOOLS[name](**arguments))}]}
    except Exception as error:
        return {"content": [{"type": "text", "text": repr(error)}], "isError": True}


def answer(request, output=threading.Lock()):
    method, params = request.get("method"), request.get("params", {})
    reply: dict = {"error": {"code": -32601, "message": "method not found"}}
    if method == "initialize":
        info = {"name": "notebook", "version": "1"}
        reply = {"result": {"protocolVersion": "2025-06-18", "capabilities": {"tools": {}}, "serverInfo": info}}
    elif method == "ping":
        reply = {"result": {}}
    elif method == "tools/list":
        tools = [{"name": name, "inputSchema": {"type": "object"}, "annotations": {"readOnlyHint": name == "read"}} for name in TOOLS]
        reply = {"result": {"tools": tools}}
    elif method == "tools/call":
        reply = {"result": call(params["name"], params.get("arguments", {}))}
    with output:
        print(json.dumps({"jsonrpc": "2.0", "id": request["id"], **reply}), flush=True)


for request in map(json.loads, sys.stdin):
    if "id" in request:
        threading.Thread(target=answer, args=[request]).start()
os._exit(0)
