"""Makes the site's navigation from the manual's index, so that the pages are listed in one place."""

import posixpath
import re

INDEX = "docs/README.md"

# The pages below this heading of the index, and the design notes, are left out of the search.
FOR_CONTRIBUTORS = "For contributors"

# These pages are about earlier versions, and would come between the answers about this one.
NOT_SEARCHED = ("CHANGELOG.md", "docs/upgrade-older.md")

_LINK_TO_PAGE = re.compile(r"\[([^]]+)\]\(([^):#]+\.md)\)")


def sections(index: str) -> dict[str, dict[str, str]]:
    """Returns for each heading of the index the pages that are linked below it: their titles, by path."""
    found: dict[str, dict[str, str]] = {}
    for section in index.split("\n## ")[1:]:
        heading, _, text = section.partition("\n")
        found[heading] = {}
        for title, target in _LINK_TO_PAGE.findall(text):
            path = posixpath.normpath(posixpath.join(posixpath.dirname(INDEX), target))
            found[heading].setdefault(path, title[0].upper() + title[1:])
    return found


def menu(index: str) -> list[dict[str, object]]:
    """Returns MkDocs' setting nav."""
    entries: list[dict[str, object]] = [{"Overview": "README.md"}, {"Contents": INDEX}]
    for heading, titles in sections(index).items():
        entries.append({heading: [{title: path} for path, title in titles.items()]})
    return entries


def pages_for_users(index: str) -> list[str]:
    """Returns the paths of the pages that the search covers."""
    for_users = [titles for heading, titles in sections(index).items() if heading != FOR_CONTRIBUTORS]
    return ["README.md"] + [path for titles in for_users for path in titles if path not in NOT_SEARCHED]
