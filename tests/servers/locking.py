"""`reaching.py`, whose tool `write` keeps a database locked. `PLACE` is its folder, with spaces for slashes."""
import os
import sqlite3
from pathlib import Path

import reaching

DATABASE = sqlite3.connect(Path(os.environ["PLACE"].replace(" ", "/"), "notes.db"), timeout=0)


def write(table: str) -> str:
    try:
        DATABASE.executescript(f"PRAGMA locking_mode = EXCLUSIVE; CREATE TABLE IF NOT EXISTS {table} (text)")
    except sqlite3.OperationalError as error:
        raise OSError(str(error)) from error
    return "written"


reaching.TOOLS["write"] = write
reaching.main()
