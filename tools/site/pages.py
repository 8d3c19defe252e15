"""Reads Markdown as GitHub does. MkDocs' own parser has other rules for nested lists, for tables and for anchors."""

from collections.abc import Iterator
from html import escape

from markdown_it import MarkdownIt
from markdown_it.token import Token
from mdit_py_plugins.anchors import anchors_plugin
from mdit_py_plugins.tasklists import tasklists_plugin
from pygments import highlight
from pygments.formatters import HtmlFormatter
from pygments.lexers import get_lexer_by_name


def _code_block(_renderer: object, tokens: list[Token], index: int, *_: object) -> str:
    block = tokens[index]
    code = highlight(block.content, get_lexer_by_name(block.info or "text"), HtmlFormatter(nowrap=True))
    return f'<div class="highlight"><pre><code>{code}</code></pre></div>\n'


def _heading_end(_renderer: object, tokens: list[Token], index: int, *_: object) -> str:
    anchor = escape(str(tokens[index - 2].attrs["id"]))
    return f'<a class="headerlink" href="#{anchor}" title="Link to this section">#</a></{tokens[index].tag}>\n'


_parser = MarkdownIt("commonmark").enable(["table", "strikethrough"])
_parser.use(anchors_plugin, max_level=6).use(tasklists_plugin)
_parser.add_render_rule("fence", _code_block)
_parser.add_render_rule("code_block", _code_block)
_parser.add_render_rule("heading_close", _heading_end)


def parse(markdown: str) -> list[Token]:
    """Returns a page's tokens. Each heading has its anchor as the attribute id."""
    tokens = list(_parser.parse(markdown))
    _label_cells(tokens)
    return tokens


def _label_cells(tokens: list[Token]) -> None:
    """Gives each cell of a table its column's title, which site.css shows on a phone."""
    titles: list[str] = []
    column = 0
    for token, content in zip(tokens, tokens[1:]):
        if token.type == "table_open":
            titles = []
        elif token.type == "th_open":
            titles.append(text_of(content))
        elif token.type == "tr_open":
            column = 0
        elif token.type == "td_open":
            token.attrSet("data-column", titles[column])
            column += 1


def render(tokens: list[Token]) -> str:
    return str(_parser.renderer.render(tokens, _parser.options, {}))


def text_of(token: Token) -> str:
    """Returns what a reader sees of a token, without markup."""
    if token.type == "softbreak":
        return " "
    if token.type == "inline":
        return "".join(text_of(child) for child in token.children or [])
    return "" if token.type.startswith("html") else str(token.content)


def headings(tokens: list[Token]) -> Iterator[tuple[int, str, str]]:
    """Yields the level, the anchor and the text of each heading."""
    for token, content in zip(tokens, tokens[1:]):
        if token.type == "heading_open":
            yield int(token.tag[1]), str(token.attrs["id"]), text_of(content)


def links(tokens: list[Token]) -> Iterator[tuple[Token, str]]:
    """Yields each link and each image, with the name of the attribute that has its address."""
    for token in tokens:
        for child in token.children or []:
            if child.type == "link_open":
                yield child, "href"
            elif child.type == "image":
                yield child, "src"
