#!/usr/bin/env python3
"""Rewrites flat cluster files in the grouped format, in place and with their comments.

    convert-cluster-file.py cluster.toml schedule.txt server.conf ...

Other files only get the new fault, option and placeholder names. Review the result: the script
cannot know the reasons for known failures, and translates selectors to jq only approximately.
"""

import json
import re
import sys
import tomllib
from pathlib import Path

KEYS = {
    "command": "server.command",
    "commands": "server.node_commands",
    "upgrade": "server.upgrade_command",
    "files": "server.files",
    "environment": "server.environment",
    "allow": "server.allow_unsupported",
    "restart_from_start": "server.cold_restart",
    "trace": "server.trace_syscalls",
    "setup": "bootstrap.init_command",
    "form": "bootstrap.requests",
    "start": "bootstrap.async_requests",
    "settle": "bootstrap.settle_time",
    "new_nodes": "bootstrap.spare_nodes",
    "client": "client.command",
    "protocol": "client.protocol",
    "headers": "client.headers",
    "failed": "client.definite_errors",
    "unknown": "client.indefinite_errors",
    "choices": "faults.enable",
    "without": "faults.disable",
    "tolerates_damage": "faults.max_corrupted_nodes",
    "tick": "time.per_tick",
    "timeout": "time.per_timeout",
    "date": "time.start_date",
    "config": "check.spec_config",
}
CHECKS = "api consistency spec log_format require tolerates_minority stable_calls stable_rounds"
KEYS |= {key: f"check.{key}" for key in CHECKS.split()}
DURATIONS = ("settle", "tick", "timeout")
KNOWN = {"ignore": "signature", "may_exit": "exit_after", "may_abort": "abort_after", "may_throw": "exception"}
NESTED = {
    "save": "save_as",
    "part": "filter",
    "until": "retry_until",
    "succeeded": "expected_errors",
    "failed": "definite_errors",
    "unknown": "indefinite_errors",
}
FAULTS = {
    "lose-names": "lose-dirents",
    "damage": "corrupt",
    "replace": "replace-disk",
    "slow": "slow-sync",
    "jump": "clock-jump",
    "late": "delay-threads",
}
FAULT = "(" + "|".join(FAULTS) + ")"
ORDER = ["", *"variables server bootstrap client faults time check known_failures".split()]
STRING = r"""('''.*?'''|\"\"\".*?\"\"\"|'[^']*'|"(?:\\.|[^"\\])*")"""


def duration(milliseconds):
    count = int(milliseconds)
    return f"{count}ms" if count % 1000 else f"{count // 1000}s"


def rename_words(text):
    text = re.sub(r"(damage (n\d+ \d+ )?)cut\b", r"\1truncate", text)
    text = re.sub(r"\bdamage (flip|truncate|remove)\b", r"corrupt \1", text)
    text = re.sub(rf"(?m)(^\s*|[`\"]|\\n|; |! ){FAULT}(?= n[\d{{])", lambda m: m[1] + FAULTS[m[2]], text)
    text = text.replace("lose-names", "lose-dirents").replace("ignore-bug", "allow-bug")
    return re.sub(r"--without(?![-\w])", "--disable", text)


def rename_quoted_faults(text):
    return re.sub(rf"(['\"`]){FAULT}\1", lambda m: m[1] + FAULTS[m[2]] + m[1], text)


def to_jq(selector):
    patterns = []

    def hide(match):
        pattern = match[2].replace(r"\/", "/")
        if "(?<" in pattern:
            call = f"capture({json.dumps(pattern)}" + ('; "g")' if match[1] else ")")
        else:
            call = f"scan({json.dumps(pattern)})" + ("[0]" if re.compile(pattern).groups else "")
            call = call if match[1] else f"first({call})"
        patterns.append(f"[{call}]" if match[1] else call)
        return "\0"

    text = re.sub(r"(all )?/((?:\\.|[^/\\])*)/", hide, selector)
    for old, new in [
        (r"(^|\| |: )\[", r"\1.["),
        (r"(\.[\w.\[\]]+) \| unbase64 \| or null", r"\1? | unbase64"),
        (r" \| or ", " // "),
        (r"^or ", ". // "),
        (r" \| is ", " == "),
        (r"\bunbase64", "@base64d"),
        (r"(^|\| )json\b", r"\1fromjson"),
        (r"(^|: )status\b", r"\1$status"),
        (r"\bnodes (\w+)", r'to_node("\1")'),
        (r"\blacks (\w+)", r'select(has("\1") | not)'),
        (r": ([^,{}]*(?:\||//|==)[^,{}]*)(?=[,}])", r": (\1)"),
    ]:
        text = re.sub(old, new, text)
    return re.sub("\0", lambda _: patterns.pop(0), text)


def convert_selector(match):
    old = tomllib.loads(f"x = {match[2]}")["x"]
    new = to_jq(old)
    if "[]" in old or "{var." in old:
        print(f"review this filter: {new}", file=sys.stderr)
    quote = "'''" if "\n" in new or "'" in new else "'" if '"' in new else '"'
    return match[0] if new == old else f"{match[1]} = {quote}{new}{quote}"


def convert_nested(text, table):
    if table == "arguments":
        return text.replace("result =", "result_of =").replace("part =", "path =")
    if table not in ("operations", "status", "form", "start"):
        return text
    text = re.sub(rf"(?s)\b(result|stream|part) = {STRING}", convert_selector, text)
    return re.sub(rf"\b({'|'.join(NESTED)})(?= = ['\"])", lambda m: NESTED[m[1]], text)


def statements(text):
    """Yields each key or table header, with the comments and blank lines before it."""
    before = pending = ""
    for line in text.splitlines():
        if not pending and line.strip()[:1] in ("", "#"):
            before += line + "\n"
            continue
        pending += line + "\n"
        try:
            tomllib.loads(pending)
        except tomllib.TOMLDecodeError:
            continue
        yield before, pending.lstrip()
        before = pending = ""
    if pending:
        sys.exit(f"invalid TOML: {pending}")
    yield before, ""


def convert(text):
    title = re.match(r"(#.*\n)*", text)[0]
    text = rename_words(text[len(title) :]).replace("{folder}", "{data_dir}")
    sections = {"": title}
    current = old_table = ""

    def add(table, lines):
        sections[table] = sections.get(table, f"[{table}]\n") + lines

    for before, statement in statements(text):
        if statement.startswith("["):
            name = statement[1 : statement.index("]")]
            current, old_table = KEYS.get(name, name), name.split(".")[0]
            sections[current] = f"{before.lstrip()}[{current}]\n"
            continue
        if current or not statement:
            add(current, before + convert_nested(statement, old_table))
            continue

        key, rest = re.match(r"(?s)(\w+)(.*)", statement).groups()
        value = tomllib.loads(statement)[key]
        rest = convert_nested(rest, key)
        if key in KNOWN:
            for number, pattern in enumerate(value if key == "ignore" else [value], 1):
                entry = f'{KNOWN[key]} = {json.dumps(pattern)}\nreason = "TODO"\n'
                add(f"known_failures.{KNOWN[key]}_{number}", before.lstrip() + entry)
            continue

        if key in DURATIONS:
            rest = re.sub(r"[\d_]+", f'"{duration(value)}"', rest, count=1)
        elif key in ("choices", "without"):
            rest = rename_quoted_faults(rest)
        table, _, key = KEYS.get(key, key).rpartition(".")
        if key in ("variables", "operations", "arguments", "status") and rest.startswith("."):
            table, key, rest = key, "", rest[1:]
        add(table, before.lstrip() + key + rest)

    def rank(name):
        table = name.split(".")[0]
        return ORDER.index(table) if table in ORDER else len(ORDER)

    return "\n".join(sections[name] for name in sorted(sections, key=rank) if sections[name])


if __name__ == "__main__":
    for path in map(Path, sys.argv[1:]):
        text = path.read_text()
        if path.suffix == ".toml":
            path.write_text(convert(text))
        else:
            path.write_text(rename_words(text).replace("{folder}", "{data_dir}"))
