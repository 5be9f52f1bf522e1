"""Runs .ci/steps/budgets in a small repository."""

import shutil
import subprocess
import tomllib
from pathlib import Path

import pytest

README = """# Title

```sh
code is free
```

| Kept | table |

| System | Bug | Trigger |
| --- | --- | --- |
| bugs | are | free |

End.
"""

BUDGETS = """
[words]
"README.md" = 8
"docs" = 7
"docs/a.md" = 4
"docs/guides/b.md" = 3
"targets/README.md" = 1
"targets/servers/store" = 3

[lines]
"crates/fuzzer/core" = 3
"crates/testkit" = 1
"src" = 2
"""

# Every file uses up its budget.
FILES = {
    ".ci/data/budgets.toml": BUDGETS,
    "README.md": README,
    "docs/a.md": "```sh\ncode counts\n```\n",
    "docs/guides/b.md": "one  two\tthree\n",
    "targets/README.md": "one\n",
    "targets/servers/store/README.md": "one\n",
    "targets/servers/store/findings/REPORT.md": "two three\n",
    "crates/fuzzer/core/README.md": "not counted\n",
    "crates/fuzzer/core/src/lib.rs": "one\n\n",
    "crates/fuzzer/core/tests/main.rs": "three\n",
    "crates/testkit/src/sub/mod.rs": "one\n",
    "src/main.rs": "one\ntwo\n",
}


def run(root, changes, *arguments):
    for name, text in (FILES | changes).items():
        if text is not None:
            (root / name).parent.mkdir(parents=True, exist_ok=True)
            (root / name).write_text(text)
    for command in (["init"], ["add", "."]):
        subprocess.run(["git", *command], cwd=root, check=True, capture_output=True)

    (root / ".ci/steps").mkdir()
    script = shutil.copy(Path(__file__).parents[1] / "steps/budgets", root / ".ci/steps")
    return subprocess.run([script, *arguments], capture_output=True, text=True)


def test_a_count_may_equal_its_budget(tmp_path):
    done = run(tmp_path, {})
    assert (done.returncode, done.stderr) == (0, "")


@pytest.mark.parametrize(
    ("file", "text", "message"),
    [
        ("README.md", README + "More.", "README.md has 9 words, but its budget is 8: shorten it"),
        ("docs/a.md", "```sh\ncode counts too\n```\n", "docs/a.md has 5 words"),
        ("docs/guides/b.md", "word " * 4, "docs has 8 words, but its budget is 7"),
        ("targets/servers/store/FINDINGS.md", "four", "targets/servers/store has 4 words"),
        ("crates/fuzzer/core/build.rs", "four\n", "crates/fuzzer/core has 4 lines"),
        ("docs/new.md", "one", 'no budget: add `"docs/new.md" = 10` under [words]'),
        ("crates/tla/new/src/lib.rs", "one\n", 'add `"crates/tla/new" = 10` under [lines]'),
        ("docs/a.md", None, "docs/a.md has a budget of 4 words, but no file"),
    ],
)
def test_a_problem_is_reported(tmp_path, file, text, message):
    done = run(tmp_path, {file: text})
    assert done.returncode == 1 and message in done.stderr


def test_an_update_leaves_a_small_margin(tmp_path):
    done = run(tmp_path, {"docs/a.md": None, "docs/new.md": "word " * 1001}, "--update")
    assert (done.returncode, done.stderr) == (0, "")

    budgets = tomllib.loads((tmp_path / ".ci/data/budgets.toml").read_text())
    assert budgets["words"]["docs/new.md"] == 1030


def test_no_budget_lets_the_book_exceed_its_limit(tmp_path):
    budgets = BUDGETS.replace('"docs" = 7', '"docs" = 60000')
    done = run(tmp_path, {".ci/data/budgets.toml": budgets, "docs/a.md": "word " * 49_998})
    assert "docs has 50001 words, but the book's limit is 50000" in done.stderr
