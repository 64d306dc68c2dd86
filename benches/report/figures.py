"""The rule for ties, and the form of numbers and tables.

A speed is the median of the turns' ratios, so it can differ from the ratio of the two systems' medians. A tie with a wide spread does not
show that the systems are equal. Of two equal systems, one wins all of three turns in one run out of four, and all of seven in one
out of 64.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from statistics import median

# A ratio without a spread is a tie if it is within this factor of 1.
TIE_FACTOR = 1.3


def digits(value: float) -> str:
    """Three significant digits, and at most two after the point."""
    return f"{float(f'{value:.3g}'):,.{0 if value >= 99.95 else 1 if value >= 9.995 else 2}f}"


def duration(seconds: float) -> str:
    scale, unit = (1, "s") if seconds >= 1 else (1e3, "ms") if seconds >= 1e-3 else (1e6, "µs")
    return f"{digits(seconds * scale)} {unit}"


def ratio(value: float) -> str:
    return f"{value:.2f}" if value >= 0.1 else f"{value:.2g}"


def table(head: Sequence[str], rows: Sequence[Sequence[str]]) -> str:
    lines = ["|" + "".join(f" {cell} |" if cell else " |" for cell in row) for row in (head, *rows)]
    return "\n".join([lines[0], "|---" * len(head) + "|", *lines[1:]])


@dataclass(frozen=True)
class Speed:
    """Quorate's speed over that of a peer, in each turn. Above 1, Quorate is the faster one."""

    turns: Sequence[float]

    @property
    def median(self) -> float:
        return median(self.turns)

    @property
    def spread(self) -> tuple[float, float] | None:
        return (min(self.turns), max(self.turns)) if len(self.turns) > 1 else None

    @property
    def result(self) -> str:
        """Judges the figures as they are printed, so that a reader comes to the same result."""
        if self.spread:
            is_tie = round(self.spread[0], 2) <= 1 <= round(self.spread[1], 2)
        else:
            is_tie = round(1 / TIE_FACTOR, 2) <= round(self.median, 2) <= TIE_FACTOR
        return "tie" if is_tie else "faster" if self.median > 1 else "slower"

    def cells(self) -> tuple[str, str, str]:
        """The speed, its spread and the result."""
        return ratio(self.median), " to ".join(map(ratio, self.spread)) if self.spread else "none", self.result

    def __str__(self) -> str:
        """Names only a tie, so it also suits a ratio in which more is not faster."""
        speed, spread, result = self.cells()
        return speed + (f" ({spread})" if self.spread else "") + (", a tie" if result == "tie" else "")


@dataclass(frozen=True)
class Comparison:
    """One kind of work on a peer and on Quorate."""

    work: str
    # The cells of each system: a time, or a rate and its CPU time.
    peer: tuple[str, ...]
    ours: tuple[str, ...]
    speed: Speed

    def cells(self) -> tuple[str, ...]:
        return self.work, *self.peer, *self.ours, *self.speed.cells()


def times(work: str, peer: float, ours: float, turns: Sequence[float] = ()) -> Comparison:
    """Compares two times in seconds. `turns` has Quorate's time over the peer's in each turn."""
    return Comparison(work, (duration(peer),), (duration(ours),), Speed([1 / turn for turn in turns] or [peer / ours]))


def compared(peer: str, rows: Sequence[Comparison], *more_columns: str) -> str:
    """The table of comparisons. `more_columns` names the further cells of each system."""
    return table(["", peer, *more_columns, "Quorate", *more_columns, "speed", "spread", "result"], [row.cells() for row in rows])
