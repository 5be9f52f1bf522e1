"""The benchmark of the search. `benches/search.py` is the command."""
