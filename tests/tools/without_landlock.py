"""Run a program as on a kernel without Landlock: without_landlock.py PROGRAM ARGUMENT…"""

import ctypes
import errno
import os
import struct
import sys

LANDLOCK_CREATE_RULESET = 444
PR_SET_NO_NEW_PRIVS, PR_SET_SECCOMP, SECCOMP_MODE_FILTER = 38, 22, 2
FILTER = [
    (0x20, 0, 0, 0),  # load the number of the system call
    (0x15, 0, 1, LANDLOCK_CREATE_RULESET),  # unless it is this one, skip a line
    (0x06, 0, 0, 0x50000 | errno.ENOSYS),  # fail
    (0x06, 0, 0, 0x7FFF0000),  # allow
]

code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *line) for line in FILTER))
program = struct.pack("HP", len(FILTER), ctypes.addressof(code))
libc = ctypes.CDLL(None)
if libc.prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) or libc.prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, program, 0, 0):
    sys.exit("cannot install the filter")
os.execv(sys.argv[1], sys.argv[1:])
