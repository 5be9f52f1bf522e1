"""The commands of `bench.py`, and the code that they share."""
