#!/usr/bin/env python3
"""Measures how soon the search finds hard bugs: python3 benches/search.py --help."""

import sys

from hard_bugs.cli import main

if __name__ == "__main__":
    sys.exit(main())
