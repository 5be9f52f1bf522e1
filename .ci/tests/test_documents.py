"""Checks that .ci/steps/documents rejects invalid code blocks."""

import runpy
from pathlib import Path

import pytest

DOCUMENTS = runpy.run_path(str(Path(__file__).parents[1] / "steps/documents"))


@pytest.mark.parametrize(
    ("quote", "missing"),
    [
        ("next = 25\nno failure", None),
        ("next = ...", None),
        ("next = 2", "next = 2"),
        ("failure", "failure"),
        ("match = 2\nnext = 25", "next = 25"),
        ("match = 2\nmatch = 2", "match = 2"),
    ],
)
def test_a_quote_needs_whole_lines_in_order(quote, missing):
    output = "  next = 25\n  match = 2\nno failure\n"
    assert DOCUMENTS["first_missing_line"](quote, output) == missing


@pytest.mark.parametrize(
    ("kind", "body", "problem"),
    [
        ("toml", "nodes = three", "invalid TOML"),
        ("text", "nodes = 3", "write `toml`"),
        (
            "text",
            "modelfuzz run server --cluster=targets/servers/etcd/gone.toml",
            "there is no file",
        ),
    ],
)
def test_blocks_that_do_not_run_are_checked(kind, body, problem):
    [found] = DOCUMENTS["check_block"](Path("guide.md"), kind, "", body)
    assert found.startswith(problem)


def test_a_weekly_command_is_skipped_with_its_output():
    text = "```sh weekly\nslow\n```\n```text output\nresult\n```\n```sh\nfast\n```\n"

    for weekly, expected in [(False, "fast\n"), (True, "slow\nresult\nfast\n")]:
        blocks = DOCUMENTS["blocks_to_follow"](text, weekly)
        assert "".join(body for _, _, body in blocks) == expected
