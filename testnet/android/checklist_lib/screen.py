"""The wallet's words, and what `uiautomator dump` shows of its page."""

import json
import re
from dataclasses import dataclass
from xml.etree import ElementTree

from testnet.android.support import ROOT

WORD_FOLDERS = (ROOT / "node/page/words", ROOT / "node/android/page/app-words")


def normalise(text: str) -> str:
    return " ".join(text.split())


class Words:
    def __init__(self, language: str) -> None:
        self.texts: dict[str, str] = {}
        for folder in WORD_FOLDERS:
            self.texts |= json.loads((folder / f"{language}.json").read_bytes())

    @staticmethod
    def of_all_languages() -> list[Words]:
        return [Words(path.stem) for path in sorted(WORD_FOLDERS[0].glob("*.json"))]

    def pattern(self, *keys: str, **parts: str) -> str:
        """Returns a regular expression for any of these texts. `parts` are expressions for their placeholders."""

        def convert(key: str) -> str:
            pieces = enumerate(re.split(r"\{(\w+)\}", normalise(self.texts[key])))
            return "".join(parts.get(piece, ".+?") if at % 2 else re.escape(piece) for at, piece in pieces)

        return f"(?:{'|'.join(map(convert, keys))})"

    def checks(self, text: str) -> dict[str, bool]:
        """Reads the self-test's results, by the checks' names."""
        keys = [key for key in self.texts if key.startswith("check-") and key not in ("check-passed", "check-failed")]
        names = {normalise(self.texts[key]): key.removeprefix("check-") for key in keys}
        rows = re.findall(f"({'|'.join(map(re.escape, names))}) ?([✓✕])", text)
        return {names[name]: mark == "✓" for name, mark in rows}


def rupees(amount: int) -> str:
    """Returns a regular expression for an amount below 1,000."""
    return rf"₹ ?{amount}(?![.,]\d|\d)"


@dataclass(frozen=True)
class Node:
    text: str
    kind: str
    is_enabled: bool
    bounds: tuple[int, ...]

    @property
    def centre(self) -> tuple[int, int]:
        left, top, right, bottom = self.bounds
        return (left + right) // 2, (top + bottom) // 2

    def contains(self, x: int, y: int) -> bool:
        left, top, right, bottom = self.bounds
        return left <= x < right and top <= y < bottom

    def is_behind_dock(self, button: Node) -> bool:
        """A dump omits the dock itself. It spans the screen, with padding above and below its `button`."""
        _, top, _, bottom = button.bounds
        y, height = self.centre[1], bottom - top
        is_same_row = abs(y - button.centre[1]) <= 1
        return not is_same_row and top - height // 6 <= y < bottom + height // 2


class Screen:
    """The app's visible nodes, in document order. It has none if the dump failed."""

    def __init__(self, dump: str, app_id: str) -> None:
        self.dump = dump
        self.nodes: list[Node] = []
        found = re.search(r"<hierarchy.*</hierarchy>", dump, re.DOTALL)
        try:
            elements = list(ElementTree.fromstring(found[0]).iter("node")) if found else []
        except ElementTree.ParseError:
            elements = []
        for element in elements:
            left, top, right, bottom = bounds = tuple(map(int, re.findall(r"-?\d+", element.attrib["bounds"])))
            if element.get("package") == app_id and left < right and top < bottom:
                kind = element.attrib["class"].rpartition(".")[2]
                # WebView versions differ in where they put a button's name.
                named = element.iter("node") if kind == "Button" else [element]
                texts = (text for it in named for text in (it.get("text"), it.get("content-desc")) if text)
                text = normalise(" ".join(dict.fromkeys(texts)))
                self.nodes.append(Node(text, kind, element.get("enabled") == "true", bounds))
        self.is_other_app = bool(elements) and not self.nodes
        self.text = " ".join(node.text for node in self.nodes if node.text)

    def shows(self, pattern: str) -> re.Match[str] | None:
        return re.search(pattern, self.text)

    def control(self, pattern: str, kind: str = "Button") -> Node | None:
        """Finds an enabled control by its whole text, unless a later button or the dock covers it."""
        for at, node in enumerate(self.nodes):
            if node.kind == kind and node.is_enabled and re.fullmatch(pattern, node.text):
                later = [it for it in self.nodes[at + 1 :] if it.kind == "Button"]
                if not any(it.contains(*node.centre) for it in later) and not (later and node.is_behind_dock(later[-1])):
                    return node
        return None
