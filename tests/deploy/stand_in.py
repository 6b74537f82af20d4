"""Stands in for norikv-server, `norikv warm` or haproxy, and appends what happens to it to FOLDER/events.

usage: stand_in.py FOLDER ROLE ARGUMENTS...

While FOLDER/hold-ROLE exists, the server has no signal handler and `warm` does not end. With FOLDER/fail-ROLE it fails.
While FOLDER/opening exists, `warm` notes each signal and waits. The server logs the text of FOLDER/first-words when it
starts, and that of FOLDER/last-words when it ends. A proxy on another address than that in FOLDER/address is the
script's trial, which has no events. With FOLDER/fail-trial no proxy can start. FOLDER/version has the command's version.
"""

import os
import re
import signal
import socket
import sys
import time
from pathlib import Path

folder, role, arguments = Path(sys.argv[1]), sys.argv[2], sys.argv[3:]


def note(event):
    with (folder / "events").open("a") as events:
        events.write(f"{role} {event}\n")


def on_signal(number, _frame):
    signal.signal(number, signal.SIG_IGN)
    note(f"gets {signal.Signals(number).name}")
    if role == "warm" and (folder / "opening").exists():
        signal.signal(number, lambda *_: note("gets another signal"))
        while (folder / "opening").exists():
            time.sleep(0.02)
    time.sleep(0.15)  # a script that does not wait goes on meanwhile
    if role == "server":
        print((folder / "last-words").read_text(), flush=True)
        print("the server's error output", file=sys.stderr, flush=True)
    note("ends")
    sys.exit(0)


def listen(address: str) -> None:
    host, port = address.split(":")
    with socket.create_server((host, int(port))):
        while folder.exists():
            time.sleep(0.1)
    sys.exit(0)


def accepts(address: str) -> bool:
    host, port = address.split(":")
    with socket.socket() as probe:
        return probe.connect_ex((host, int(port))) == 0


if "--version" in arguments:
    print("norikv", (folder / "version").read_text())
    sys.exit(0)
if "-c" in arguments:
    sys.exit((folder / "fail-check").exists())
if role == "proxy":
    if (folder / "fail-trial").exists():
        sys.exit("the proxy's reason")
    if os.environ["NORIKV_LISTEN"] != (folder / "address").read_text():
        listen(os.environ["NORIKV_LISTEN"])
(folder / f"{role}.arguments").write_text(" ".join([*arguments, *os.environ]))
signal.signal(signal.SIGTERM, on_signal)
if role == "server":
    print((folder / "first-words").read_text(), end="", flush=True)
note("starts")
while (folder / f"hold-{role}").exists():
    time.sleep(0.02)
if (folder / f"fail-{role}").exists():
    sys.exit(3)
if role == "warm":
    while not accepts(arguments[arguments.index("--nodes") + 1]):
        time.sleep(0.02)
    note("ends")
    sys.exit(0)
signal.signal(signal.SIGINT, on_signal)
if role == "server":
    log = Path(arguments[-1]).parent / "lsm" / "shard-0" / "wal" / "000000.wal"
    log.parent.mkdir(parents=True, exist_ok=True)
    log.touch()
    listen(re.search(r"rpc_addr: (\S+)", Path(arguments[-1]).read_text())[1])
else:
    listen(os.environ["NORIKV_LISTEN"])
