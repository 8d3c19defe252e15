"""Divides the pages into the entries of the search, and lets the search work in a folder, without a server."""

import json
import re
from dataclasses import asdict, dataclass
from pathlib import Path

from markdown_it.token import Token

import pages

# An error code, a setting, a metric, a variable or a flag, with which a row of a table begins.
_NAME = re.compile(r"`(--[a-z][\w-]*|[A-Za-z0-9]+_\w+)")


@dataclass
class Entry:
    location: str
    title: str
    text: str = ""


def add_row_anchors(tokens: list[Token]) -> None:
    """Gives an anchor to the first row of each name, since the reference has tables of over a hundred rows."""
    taken = {anchor for _, anchor, _ in pages.headings(tokens)}
    for row, first_cell in zip(tokens, tokens[2:]):
        name = _NAME.match(first_cell.content) if row.type == "tr_open" else None
        if name and name[1] not in taken:
            taken.add(name[1])
            row.attrSet("id", name[1])


def entries(url: str, tokens: list[Token]) -> list[Entry]:
    """Returns an entry for a page, one for each of its sections, and one for each row that has an anchor."""
    titles = {anchor: title for _, anchor, title in pages.headings(tokens)}
    found: list[Entry] = []
    section = current = Entry(url, "")
    for previous, token in zip([Token("", "", 0)] + tokens, tokens):
        if "id" in token.attrs:
            anchor = str(token.attrs["id"])
            current = Entry(f"{url}#{anchor}", titles.get(anchor, anchor))
            found.append(current)
        if token.type == "heading_open":
            section = current
        elif token.type == "tr_close":
            current = section
        elif previous.type != "heading_open" and token.content:
            current.text += pages.text_of(token) + " "
    # The theme takes a page's first section for the page itself, and ignores that section's own entry.
    return [Entry(url, found[0].title, found[0].text)] + found


def write(site: Path, found: list[Entry]) -> None:
    """Replaces the entries in MkDocs' index. Writes the index and the theme's worker as scripts too: see search.js."""
    file = site / "search/search_index.json"
    index = json.loads(file.read_text("utf-8"))
    index["docs"] = [asdict(entry) for entry in found]
    file.write_text(json.dumps(index))
    file.with_suffix(".js").write_text(f"var __index = {json.dumps(index)};\n")
    [worker] = site.glob("assets/javascripts/workers/search.*.js")
    (site / "search/worker.js").write_text(f"var searchWorkerSource = {json.dumps(worker.read_text('utf-8'))};\n")
