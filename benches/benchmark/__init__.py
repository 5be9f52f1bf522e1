"""The `bench.py` subcommands and their shared code."""
