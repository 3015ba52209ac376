"""A phone-sized Chromium window, driven over WebDriver. If PICTURES names a folder, screenshots are kept there."""

import base64
import contextlib
import json
import os
import urllib.error
import urllib.request
from pathlib import Path
from typing import Any

from testnet.android.harness import World
from testnet.android.support import TIMEOUT_S, wait_for

ELEMENT = "element-6066-11e4-a52e-4f735466cecf"
# The screen has changed, or ignores touches for a moment.
RETRIED = {"stale element reference", "element click intercepted", "element not interactable"}
FIND_CONTROL = """
    const controls = [...document.querySelectorAll("button:enabled, a, label")];
    const found = controls.find((it) => it.innerText.trim() === arguments[0])
        ?? controls.find((it) => it.matches(".leads, .entry, .purse, .mesh-status") && it.innerText.includes(arguments[0]));
    found?.scrollIntoView({ block: "center" });
    return found;
"""


class DriverError(Exception):
    """Its arguments are WebDriver's error code and message."""


def start_driver(world: World, name: str) -> str:
    """Returns the port. ChromeDriver exits if its IPv6 port is taken on IPv4, so it gets several attempts."""
    for attempt in range(5):
        driver = world.spawn(f"{name}-chromedriver-{attempt}", "chromedriver", "--port=0")
        if port := driver.expect(r"successfully on port (\d+)\.|port not available")[1]:
            return port
    raise DriverError("no port", "ChromeDriver found no free port")


class Browser:
    def __init__(self, world: World, name: str, *flags: str) -> None:
        self.name = name
        self.url = f"http://127.0.0.1:{start_driver(world, name)}/session"
        arguments = [
            "--headless=new",
            "--disable-dev-shm-usage",
            "--remote-debugging-pipe",  # Chromium then ends with its driver.
            "--use-fake-ui-for-media-stream",
            "--use-fake-device-for-media-stream=fps=2",
            f"--user-data-dir={world.dir / f'{name}-chromium'}",
            *(["--no-sandbox"] if os.geteuid() == 0 else []),
            *flags,
        ]
        options = {"goog:chromeOptions": {"args": arguments}, "timeouts": {"script": TIMEOUT_S * 1000}}
        self.url += "/" + self.command("", {"capabilities": {"alwaysMatch": options}})["sessionId"]
        world.cleanup.callback(self.close)
        self.devtools("Emulation.setDeviceMetricsOverride", width=360, height=640, deviceScaleFactor=1, mobile=True)

    def command(self, path: str, body: object = None, method: str | None = None) -> Any:
        data = None if body is None else json.dumps(body).encode()
        request = urllib.request.Request(self.url + path, data, method=method)
        try:
            with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=TIMEOUT_S) as reply:
                return json.load(reply)["value"]
        except urllib.error.HTTPError as error:
            with error:
                failure = json.load(error)["value"]
            raise DriverError(failure["error"], failure["message"]) from None

    def close(self) -> None:
        with contextlib.suppress(OSError, DriverError):
            self.command("", method="DELETE")

    def devtools(self, method: str, **parameters: object) -> Any:
        return self.command("/goog/cdp/execute", {"cmd": method, "params": parameters})

    def open(self, url: str) -> None:
        """Loads a new document, even if only the fragment differs."""
        self.command("/url", {"url": "about:blank"})
        self.command("/url", {"url": url})

    def run(self, script: str, *arguments: object) -> Any:
        return self.command("/execute/sync", {"script": script, "args": arguments})

    def text(self, selector: str = "body") -> str:
        return str(self.run("return document.querySelector(arguments[0])?.innerText ?? ''", selector))

    def sees(self, text: str) -> None:
        try:
            wait_for(repr(text), lambda: text in self.text())
        except AssertionError as error:
            raise AssertionError(f"{error}; {self.name} sees {self.text()!r}") from None

    def press(self, *labels: str) -> None:
        def click() -> bool:
            if not (control := self.run(FIND_CONTROL, label)):
                return False
            try:
                self.command(f"/element/{control[ELEMENT]}/click", {})
            except DriverError as error:
                if error.args[0] in RETRIED:
                    return False
                raise
            return True

        for label in labels:
            try:
                wait_for(f"the button {label!r}", click)
            except AssertionError as error:
                raise AssertionError(f"{error}; {self.name} sees {self.text()!r}") from None

    def find(self, selector: str) -> Any:
        return wait_for(selector, lambda: self.run("return document.querySelector(arguments[0])", selector))

    def paste(self, selector: str, text: str) -> None:
        script = "arguments[0].value = arguments[1]; arguments[0].dispatchEvent(new Event('input', { bubbles: true }))"
        self.run(script, self.find(selector), text)

    def scan(self, other: Browser, picture: Path) -> None:
        """Gives the open scanner a picture of the QR code that another window shows."""
        picture.write_bytes(base64.b64decode(other.command(f"/element/{other.find('.code')[ELEMENT]}/screenshot")))
        self.command(f"/element/{self.find('input[type=file]')[ELEMENT]}/value", {"text": str(picture)})

    def errors(self) -> list[str]:
        """Returns the uncaught exceptions and policy violations since the last call."""
        entries = self.command("/se/log", {"type": "browser"})
        return [it["message"] for it in entries if it["level"] == "SEVERE" and it.get("source") != "network"]

    def check_layout(self, name: str) -> None:
        assert self.run("return document.documentElement.scrollWidth") <= 360, f"{name} is wider than the screen"
        if "PICTURES" in os.environ:
            for scheme in ("dark", "light"):
                self.devtools("Emulation.setEmulatedMedia", features=[{"name": "prefers-color-scheme", "value": scheme}])
                picture = Path(os.environ["PICTURES"], f"{name}-{scheme}.png")
                picture.write_bytes(base64.b64decode(self.command("/screenshot")))
