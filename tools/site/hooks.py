"""MkDocs' hooks. The site has the folders of the repository, so a page's path is the same in both."""

import logging
import posixpath
import sys
from pathlib import Path
from urllib.parse import unquote, urlsplit

from markdown.extensions.toc import nest_toc_tokens
from markdown_it.token import Token
from mkdocs.config.defaults import MkDocsConfig
from mkdocs.structure.files import File, Files
from mkdocs.structure.pages import Page
from mkdocs.structure.toc import get_toc

sys.path.insert(0, str(Path(__file__).parent))  # MkDocs loads this file by its path, and not as part of a package

import navigation  # noqa: E402
import pages  # noqa: E402
import searchindex  # noqa: E402

ROOT = Path(__file__).resolve().parents[2]

log = logging.getLogger("mkdocs.hooks")  # a warning fails a strict build

parsed: dict[str, list[Token]] = {}  # by the page's path
urls: dict[str, str] = {}  # by the file's path


def read_index() -> str:
    return (ROOT / navigation.INDEX).read_text("utf-8")


def on_config(config: MkDocsConfig) -> None:
    config["nav"] = navigation.menu(read_index())


def on_files(files: Files, config: MkDocsConfig) -> None:
    """Adds the pages at the top of the repository, and all of docs/."""
    for source in sorted([*ROOT.glob("*.md"), *ROOT.glob("docs/**/[!.]*.*")]):
        path = source.relative_to(ROOT).as_posix()
        file = File(path, str(ROOT), config["site_dir"], config["use_directory_urls"])
        files.append(file)
        urls[path] = file.url
        if file.is_documentation_page():
            parsed[path] = pages.parse(source.read_text("utf-8"))
            searchindex.add_row_anchors(parsed[path])


def on_page_markdown(_markdown: str, **_: object) -> str:
    """Leaves MkDocs' own parser nothing to do."""
    return ""


def on_page_content(_html: str, page: Page, config: MkDocsConfig, **_: object) -> str:
    tokens = parsed[page.file.src_uri]
    for link, attribute in pages.links(tokens):
        link.attrSet(attribute, address_on_site(str(link.attrs[attribute]), page.file.src_uri, config))
    headings = [{"level": level, "id": anchor, "name": text} for level, anchor, text in pages.headings(tokens)]
    page.toc = get_toc(nest_toc_tokens(headings))
    return pages.render(tokens)


def address_on_site(address: str, page: str, config: MkDocsConfig) -> str:
    """Returns where a page's link leads on the site. A file that isn't part of the site is linked at GitHub."""
    link = urlsplit(address)
    if link.scheme or link.netloc:
        return address
    folder = posixpath.dirname(page)
    path = posixpath.normpath(posixpath.join(folder, unquote(link.path))) if link.path else page
    if f"{path}/README.md" in parsed:
        path += "/README.md"
    if not (ROOT / path).exists():
        log.warning(f"{page} links to {address}, but there is no such file")
    elif link.fragment and path in parsed and not has_heading(path, unquote(link.fragment)):
        log.warning(f"{page} links to {address}, but that page has no such heading")
    sources: str = config["extra"]["sources"]
    target = posixpath.relpath(urls[path], folder or ".") if path in urls else sources + path
    return f"{target}#{link.fragment}" if link.fragment else target


def has_heading(path: str, anchor: str) -> bool:
    return any(own == anchor for _, own, _ in pages.headings(parsed[path]))


def on_post_build(config: MkDocsConfig) -> None:
    entries = []
    for path in navigation.pages_for_users(read_index()):
        entries += searchindex.entries(urls[path], parsed[path])
    searchindex.write(Path(config["site_dir"]), entries)
