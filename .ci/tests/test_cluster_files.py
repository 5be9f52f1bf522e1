"""Validates the cluster files in the repository and in its documentation against the schema."""

import json
import re
import subprocess
import tomllib
from pathlib import Path

import pytest
from jsonschema import Draft7Validator

ROOT = Path(__file__).resolve().parents[2]
SCHEMA = json.loads(
    (ROOT / "crates/servers/server/cluster.schema.json").read_text(encoding="utf-8")
)


def errors(text: str, schema: dict = SCHEMA) -> list[str]:
    # Editors treat TOML dates as strings.
    value = json.loads(json.dumps(tomllib.loads(text), default=str))
    return [error.message for error in Draft7Validator(schema).iter_errors(value)]


def tracked_files(pattern: str):
    names = subprocess.check_output(["git", "ls-files", pattern], cwd=ROOT, text=True)
    for name in names.splitlines():
        yield name, (ROOT / name).read_text(encoding="utf-8")


def is_cluster_file(text: str) -> bool:
    return bool(re.search(r"^(\[server|server\.|extends =|command =|\[operations)", text, re.M))


def test_cluster_files_are_valid():
    files = [(name, text) for name, text in tracked_files("*.toml") if is_cluster_file(text)]
    others = ("book.toml", "benches/results/", "benches/series.toml")
    files = [(name, text) for name, text in files if not name.startswith(others)]

    assert len(files) > 50
    for name, text in files:
        assert errors(text) == [], name


def test_code_blocks_are_valid():
    count = 0
    for name, text in tracked_files("*.md"):
        for info, block in re.findall(r"^```toml([^\n]*)\n(.*?)^```", text, re.M | re.S):
            if "cluster" in info or is_cluster_file(block):
                assert errors(block) == [], name
                count += 1
    assert count > 10


def examples(schema):
    """Yields the example of every key, with the schema of the table that contains the key."""
    if isinstance(schema, dict):
        for key in schema.get("properties", {}).values():
            for example in re.findall(r"Example: `(.*)`", key["description"]):
                yield example, {**schema, "required": []}
        yield from examples(list(schema.values()))
    elif isinstance(schema, list):
        for child in schema:
            yield from examples(child)


def test_the_examples_in_the_reference_are_valid():
    Draft7Validator.check_schema(SCHEMA)

    found = list(examples(SCHEMA))
    assert len(found) > 50
    for example, table in found:
        assert errors(example, table) == [], example


@pytest.mark.parametrize(
    "text",
    [
        "timout = 5",
        "time.per_tick = '500'",
        "faults.enable = ['tears']",
        "operations.get.requst = 'GET'",
        "known_failures.lost.signature = 'lost'",
    ],
)
def test_mistakes_are_invalid(text):
    assert errors(text)
