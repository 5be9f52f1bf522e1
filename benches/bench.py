#!/usr/bin/env python3
"""Benchmarks modelfuzz. See docs/reference/benchmarks.md for the results.

Exits with 0 if the measurement completes, 1 if a check fails, and 2 on an error.
"""

import argparse
import sys

from benchmark import (
    admissions,
    build_time,
    check,
    corpus,
    depth,
    determinism,
    experiment,
    find,
    historical,
    mutants,
    page,
    replay,
    series,
    signatures,
    state_matching,
    throughput,
)
from benchmark.project import Error

COMMANDS = {
    "series": series,
    "page": page,
    "find": find,
    "historical": historical,
    "depth": depth,
    "corpus": corpus,
    "replay": replay,
    "signatures": signatures,
    "experiment": experiment,
    "admissions": admissions,
    "mutants": mutants,
    "state-matching": state_matching,
    "throughput": throughput,
    "check": check,
    "build-time": build_time,
    "determinism": determinism,
}


def parse(arguments: list[str] | None) -> argparse.Namespace:
    formatter = argparse.RawDescriptionHelpFormatter
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=formatter)
    commands = parser.add_subparsers(dest="command", required=True, metavar="COMMAND")

    for name, module in COMMANDS.items():
        text = module.__doc__
        summary = text.splitlines()[0]
        command = commands.add_parser(
            name, help=summary, description=text, formatter_class=formatter
        )
        module.add_arguments(command)

    return parser.parse_args(arguments)


def main(arguments: list[str] | None = None) -> int:
    args = parse(arguments)
    try:
        return 0 if COMMANDS[args.command].run(args) else 1
    except (Error, OSError) as error:
        print(f"error: {error}", file=sys.stderr)
        return 2
    except KeyboardInterrupt:
        return 130


if __name__ == "__main__":
    sys.stdout.reconfigure(line_buffering=True)
    sys.exit(main())
