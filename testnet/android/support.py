"""Paths, waiting, child processes and the switchable TCP proxy."""

import atexit
import contextlib
import functools
import os
import re
import shutil
import signal
import socket
import subprocess
import tempfile
import threading
import time
from collections.abc import Callable
from pathlib import Path

HERE = Path(__file__).resolve().parent
ROOT = HERE.parent.parent
TARGET = Path(os.environ.get("CARGO_TARGET_DIR", ROOT / "target"))
PROGRAMS = Path(os.environ.get("PROGRAMS", TARGET / "debug")).resolve()
TOOLS = Path(os.environ.get("TOOLS", TARGET / "tools")).resolve()
GROUPS_WASM = Path(os.environ.get("GROUPS_WASM", PROGRAMS / "page/groups/groups.wasm")).resolve()

# Only a failing test waits this long.
TIMEOUT_S = float(os.environ.get("TIMEOUT_S", "240"))


def wait_for[T](what: str, probe: Callable[[], T | None], timeout_s: float = TIMEOUT_S, interval_s: float = 0.2) -> T:
    """Returns the probe's first true result."""
    deadline = time.monotonic() + timeout_s
    while not (result := probe()):
        if time.monotonic() > deadline:
            raise AssertionError(f"timed out waiting for {what}")
        time.sleep(interval_s)
    return result


@functools.cache
def java_classes() -> str:
    """Compiles the app's radio and bridge against the stand-in, and returns the class path."""
    classes = tempfile.mkdtemp(prefix="hundi-classes-")
    atexit.register(shutil.rmtree, classes)
    app = ROOT / "node/android/app/src/main/java/org/hundi"
    sources = [app / f"{name}.java" for name in ("Awake", "Bridge", "Native")]
    sources += [*app.glob("radio/*.java"), *HERE.glob("java/**/*.java")]
    subprocess.run(["javac", "-J-XX:TieredStopAtLevel=1", "-Xlint:all", "-d", classes, *sources], check=True)
    return classes


class Process:
    """A child in its own process group, whose output is appended to a log. It dies with the starting thread."""

    def __init__(self, log: Path, *command: object, **environment: str) -> None:
        self.log = log
        with log.open("ab") as output:
            self.offset = output.tell()
            self.child = subprocess.Popen(
                ["setpriv", "--pdeathsig", "KILL", *map(str, command)],
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=output,
                cwd=log.parent,
                env=os.environ | environment,
                start_new_session=True,
            )

    def expect(self, pattern: str, timeout_s: float = TIMEOUT_S) -> re.Match[str]:
        def probe() -> re.Match[str] | None:
            running = self.child.poll() is None
            output = self.log.read_bytes()[self.offset :].decode(errors="replace")
            match = re.search(pattern, output)
            assert match or running, f"{self.log.stem} exited:\n{output[-3000:]}"
            return match

        return wait_for(f"{pattern!r} in {self.log}", probe, timeout_s)

    def kill(self) -> None:
        with self.child:
            if self.child.poll() is None:
                os.killpg(self.child.pid, signal.SIGKILL)


def shut_down(connection: socket.socket) -> None:
    with contextlib.suppress(OSError):
        connection.shutdown(socket.SHUT_RDWR)


class Proxy:
    """Forwards a loopback port, by default a free one, to another one. While disabled, it cuts every connection."""

    def __init__(self, target_port: int, port: int = 0) -> None:
        self.target_port = target_port
        self.enabled = True
        self.packets = 0  # Data and closes from the server.
        self.clients: set[socket.socket] = set()
        self.listener = socket.create_server(("127.0.0.1", port))
        self.port: int = self.listener.getsockname()[1]
        threading.Thread(target=self._accept, daemon=True).start()

    def set_enabled(self, enabled: bool) -> None:
        self.enabled = enabled
        if not enabled:
            for client in self.clients.copy():
                shut_down(client)

    def close(self) -> None:
        self.set_enabled(False)
        shut_down(self.listener)

    def _accept(self) -> None:
        with self.listener, contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self._serve, args=[self.listener.accept()[0]], daemon=True).start()

    def _serve(self, client: socket.socket) -> None:
        self.clients.add(client)
        with client, contextlib.suppress(OSError):
            if self.enabled:
                with socket.create_connection(("127.0.0.1", self.target_port)) as server:
                    replies = threading.Thread(target=self._copy, args=[server, client, 1], daemon=True)
                    replies.start()
                    self._copy(client, server, 0)
                    replies.join()
        self.clients.remove(client)

    def _copy(self, source: socket.socket, sink: socket.socket, count: int) -> None:
        with contextlib.suppress(OSError):
            sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while data := source.recv(65536):
                self.packets += count
                sink.sendall(data)
        self.packets += count
        shut_down(sink)
