"""Stores the trials of a comparison in a folder, so that you can resume and extend it.

The folder has `trials.jsonl`, with one trial a line. It also has copies of the binaries, so that a
new build does not change a comparison that has begun.
"""

from __future__ import annotations

import fcntl
import filecmp
import json
import shutil
import sys
from dataclasses import asdict
from pathlib import Path

from .target import TargetError
from .trial import Budget, Result

TRIALS = "trials.jsonl"


class Store:
    """The folder of a comparison. Only one process at a time can add trials to it."""

    def __init__(self, folder: Path):
        if folder.exists() and any(folder.iterdir()) and not (folder / TRIALS).exists():
            raise TargetError(
                f"{folder} has files, but no {TRIALS}: choose another folder with --out"
            )

        folder.mkdir(parents=True, exist_ok=True)
        self.folder = folder.resolve()
        self.path = self.folder / TRIALS
        self.path.touch()

        self._lock = open(self.path, encoding="utf-8")
        try:
            fcntl.flock(self._lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            raise TargetError(
                f"another process is adding trials to {folder}: wait until it ends, or change --out"
            ) from None

        text = self.path.read_text(encoding="utf-8")
        whole = text[: text.rfind("\n") + 1]
        if whole != text:  # The process was killed while it wrote the last line.
            self.path.write_text(whole, encoding="utf-8")
        self.trials = [json.loads(line) for line in whole.splitlines()]

    def close(self) -> None:
        """Lets other processes add trials."""
        self._lock.close()

    def find(
        self, contender: str, bug: str | None, seed: int, options: list[str], budget: Budget
    ) -> dict | None:
        """Returns a stored trial.

        Raises an error if the contender has trials with other options or another budget, because
        these trials cannot be compared.
        """
        asked = {"options": options, "runs": budget.runs, "seconds_max": budget.seconds}
        for trial in self.trials:
            if (trial["contender"], trial["bug"]) != (contender, bug):
                continue

            for key, value in asked.items():
                if trial[key] != value:
                    raise TargetError(
                        f"{self.path} has trials of `{contender}` with {key} = {trial[key]}, "
                        f"not {value}: rename the contender, or choose another folder with --out"
                    )

            if trial["seed"] == seed:
                return trial
        return None

    def add(
        self,
        contender: str,
        bug: str | None,
        seed: int,
        options: list[str],
        budget: Budget,
        result: Result,
    ) -> dict:
        """Stores a trial."""
        key = {"contender": contender, "bug": bug, "seed": seed, "options": options}
        trial = {**key, "runs": budget.runs, "seconds_max": budget.seconds, **asdict(result)}

        with open(self.path, "a", encoding="utf-8") as file:
            file.write(json.dumps(trial) + "\n")
        self.trials.append(trial)
        return trial

    def keep_binary(self, binary: Path, name: str) -> Path:
        """Returns a copy of a binary. If trials have used an earlier copy, it remains."""
        kept = self.folder / "binaries" / name
        if kept.exists() and filecmp.cmp(binary, kept, shallow=False):
            return kept
        if kept.exists() and self.trials:
            print(
                f"note: {binary} has changed; the comparison continues with {kept}", file=sys.stderr
            )
            return kept

        # The copy gets its name only when it is complete.
        kept.parent.mkdir(exist_ok=True)
        part = kept.with_suffix(".part")
        shutil.copy(binary, part)
        part.replace(kept)
        return kept
