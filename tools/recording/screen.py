"""Collects a terminal's lines with their times, and draws them as an animated SVG."""

import html
import textwrap
import time

COLUMNS = 100
LINE_HEIGHT = 19
HOLD_SECONDS = 8
COLOURS = {"command": "#ffffff", "output": "#b4bcc8", "comment": "#e5c07b", "user": "#9db4ff", "bot": "#7ddc96"}


class Screen:
    def __init__(self) -> None:
        self.lines: list[tuple[float, str, str]] = []

    def show(self, kind: str, text: str) -> None:
        print(text, flush=True)
        for line in textwrap.wrap(text, COLUMNS) or [""]:
            self.lines.append((time.monotonic(), kind, line))

    def svg(self) -> str:
        """Plays in real time. It opens on the full screen, which is also what a viewer without animation shows."""
        start = self.lines[0][0]
        length = self.lines[-1][0] - start
        loop = length + HOLD_SECONDS
        styles = [
            "text { font: 13px ui-monospace, Menlo, Consolas, monospace; white-space: pre }",
            f"text {{ animation: {loop:.2f}s step-end -{length + HOLD_SECONDS / 2:.2f}s infinite }}",
            "@media (prefers-reduced-motion) { text { animation: none !important } }",
        ]
        texts = []
        for n, (at, kind, line) in enumerate(self.lines):
            styles.append(f"@keyframes l{n} {{ 0% {{ opacity: 0 }} {(at - start) / loop:.2%} {{ opacity: 1 }} }}")
            attributes = f'x="16" y="{26 + n * LINE_HEIGHT}" fill="{COLOURS[kind]}" style="animation-name: l{n}"'
            texts.append(f"<text {attributes}>{html.escape(line)}</text>")
        width = 32 + COLUMNS * 8
        height = 24 + len(self.lines) * LINE_HEIGHT
        return "\n".join([
            f'<svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="{height}"',
            f'  viewBox="0 0 {width} {height}">',
            "<style>", *styles, "</style>",
            '<rect width="100%" height="100%" rx="8" fill="#1b1f27"/>',
            *texts,
            "</svg>\n",
        ])
