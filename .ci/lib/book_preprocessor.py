"""An mdBook preprocessor that makes the book self-contained.

Pages use ordinary relative links, which work on a git host. A link may point to any file or
directory in the repository: unless it is already a chapter, it becomes a page in the appendix
"Repository files". SUMMARY.md may also list documents outside docs/. Images must be in docs/.

mdBook runs this script in the repository root.
"""

import json
import os
import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

DOCS = Path("docs")
APPENDIX = Path("repository")
IMAGE_SUFFIXES = {".gif", ".jpg", ".png", ".svg"}
# For most other files, highlight.js accepts the suffix as the language name.
LANGUAGES = {"": "text", ".cfg": "tla", ".rs": "rust"}

# Code is matched first, so that text inside it is never mistaken for a link.
CODE_OR_LINK = re.compile(
    r"^(?P<fence> *`{3,})(?P<language>\w*)[^\n]*(?P<code>\n.*?^(?P=fence))$"
    r"|(?P<ticks>`+).+?(?P=ticks)"
    r"|(?P<opening>\]\(|^\[[^\]^\n]+\]: +)(?![a-z]+:)(?P<link>[^)#\s]+)",
    re.M | re.S,
)


def chapters_in(items: list) -> Iterator[dict]:
    """Yields the chapters at every level, skipping part titles, separators and drafts."""
    for item in items:
        if "Chapter" in item:
            if item["Chapter"]["path"]:
                yield item["Chapter"]
            yield from chapters_in(item["Chapter"]["sub_items"])


def location_in_book(source: Path) -> Path:
    """Maps a repository path to a path relative to the book's root."""
    if source.is_relative_to(DOCS) and source.suffix in {".md", *IMAGE_SUFFIXES}:
        return source.relative_to(DOCS)
    return APPENDIX / (source if source.suffix == ".md" else f"{source}.md")


def convert(source: Path, markdown: str, linked: set[Path]) -> str:
    """Points a page's links into the book, and adds their targets to `linked`."""

    def replace(match: re.Match) -> str:
        if match["fence"]:
            # The rest of the info string, such as `exit=1`, is meant for .ci/steps/documents.
            return match["fence"] + match["language"] + match["code"]
        if not match["link"]:
            return match[0]

        target = Path(os.path.relpath(source.parent / match["link"]))
        if ".." in target.parts or not target.exists():
            sys.exit(f"error: {source} links to {match['link']}, which is not in the repository")

        if target.suffix not in IMAGE_SUFFIXES:
            linked.add(target)
        elif not target.is_relative_to(DOCS):
            sys.exit(f"error: {source} uses the image {target}: move it into {DOCS}/")

        directory = location_in_book(source).parent
        return match["opening"] + os.path.relpath(location_in_book(target), directory)

    return CODE_OR_LINK.sub(replace, markdown)


def directory_listing(directory: Path) -> str:
    """Lists a directory's own files, and the documents in its subdirectories."""
    names = subprocess.check_output(["git", "ls-files"], cwd=directory, text=True).splitlines()
    shown = [name for name in names if "/" not in name or name.endswith(".md")]
    return "".join(f"- [`{name}`]({directory.name}/{name})\n" for name in shown or names)


def as_markdown(source: Path) -> str:
    """Renders a document, source file or directory as a page."""
    title = f"# `{source}`\n\n"
    if source.is_dir():
        return title + directory_listing(source)

    text = source.read_text(encoding="utf-8", errors="replace")
    if source.suffix == ".md":
        return text
    if "\0" in text:
        return title + "This is a binary file.\n"

    fence = "```"
    while fence in text:
        fence += "`"
    language = LANGUAGES.get(source.suffix, source.suffix[1:])
    return f"{title}{fence}{language}\n{text.rstrip()}\n{fence}\n"


def new_chapter(name: str, path: Path, content: str, number: list[int]) -> dict:
    return {
        "name": name,
        "content": content,
        # The sidebar derives its nesting from the length of the number.
        "number": number,
        "path": str(path),
        "source_path": str(path),
        "sub_items": [],
        "parent_names": [],
    }


def appendix(linked: set[Path], listed: set[Path]) -> dict:
    """Returns a chapter with every file that the listed pages link to, directly or indirectly."""
    pages = {}
    while missing := linked - listed - pages.keys():
        for source in missing:
            pages[source] = convert(source, as_markdown(source), linked)

    introduction = "# Repository files\n\nThis book links to the following files.\n\n"
    chapter = new_chapter("Repository files", APPENDIX / "index.md", introduction, [0])
    for number, source in enumerate(sorted(pages), start=1):
        path = location_in_book(source)
        page = new_chapter(str(source), path, pages[source], [0, number])
        chapter["sub_items"].append({"Chapter": page})
        chapter["content"] += f"- [`{source}`]({os.path.relpath(path, APPENDIX)})\n"
    return chapter


def main() -> None:
    if sys.argv[1:2] == ["supports"]:
        return
    _context, book = json.load(sys.stdin)

    listed, linked = set(), set()
    for chapter in chapters_in(book["items"]):
        source = Path(os.path.relpath(DOCS / chapter["path"]))
        listed.add(source)
        chapter["path"] = str(location_in_book(source))
        chapter["content"] = convert(source, chapter["content"], linked)

    if unlisted := set(DOCS.rglob("*.md")) - listed - {DOCS / "SUMMARY.md"}:
        sys.exit(f"error: add these pages to SUMMARY.md: {', '.join(sorted(map(str, unlisted)))}")

    book["items"] += ["Separator", {"Chapter": appendix(linked, listed)}]
    json.dump(book, sys.stdout)


if __name__ == "__main__":
    main()
