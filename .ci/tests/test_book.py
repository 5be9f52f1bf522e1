"""Runs .ci/steps/book in a small repository. Needs `.ci/setup book`."""

import shutil
import subprocess
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[2]

FILES = {
    "Cargo.toml": 'repository = "https://example.org/project"\n',
    "DESIGN.md": "# Design\n\n[Back](docs/guides/guide.md#guide)\n",
    "docs/SUMMARY.md": "- [Start](start.md)\n- [Guide](guides/guide.md)\n- [Why](../DESIGN.md)\n",
    "docs/start.md": "# Start\n\n`f[x](y)`\n\n```rust file=a.rs\nf[x](y);\n```\n",
    "docs/guides/guide.md": "# Guide\n\n[`Bugs`](../../server/FINDINGS.md#lost-write)\n",
    "server/FINDINGS.md": "# Lost write\n\n[File](cluster.toml), [design](../DESIGN.md)\n",
    "server/cluster.toml": "nodes = 3\n",
}


def build(directory, changes):
    for name in (".ci", "docs/theme"):
        shutil.copytree(ROOT / name, directory / name)
    shutil.copy(ROOT / "book.toml", directory)

    for name, text in (FILES | changes).items():
        (directory / name).parent.mkdir(exist_ok=True)
        (directory / name).write_text(text)
    return subprocess.run([directory / ".ci/steps/book"], capture_output=True, text=True)


def test_the_book_includes_linked_files_and_the_public_address(tmp_path):
    result = build(tmp_path, {})
    assert result.returncode == 0, result

    book = tmp_path / "target/book"
    assert "nodes = 3" in (book / "repository/server/cluster.toml.html").read_text()

    start = (book / "start.html").read_text()
    assert 'href="https://example.org/project"' in start
    assert '<pre><code class="language-rust">f[x](y);' in start


@pytest.mark.parametrize(
    ("file", "text", "message"),
    [
        ("docs/guides/orphan.md", "# Orphan", "orphan.md"),
        ("docs/start.md", "[Link](../gone.toml)", "gone.toml"),
        ("docs/start.md", "[Link](#gone)", "#gone"),
        ("docs/start.md", "Pass <name> here.", "<name>"),
        ("server/FINDINGS.md", "# Renamed", "#lost-write"),
    ],
)
def test_a_broken_book_is_rejected(tmp_path, file, text, message):
    result = build(tmp_path, {file: text})
    assert result.returncode != 0
    assert message in result.stdout + result.stderr
