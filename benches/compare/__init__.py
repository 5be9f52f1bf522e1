"""Compares configurations of the fuzzer by repeated trials. `benches/search.py` is the command."""
