"""Draws speeds against the peers as an SVG: bars on a logarithmic axis, which start at the peer's speed. A line shows the spread."""

from html import escape
from math import log2

from figures import Comparison, ratio

WIDTH, ROW, MARGIN = 940, 19, 34
# The place of speed 1, and the length of a doubling.
AXIS, DOUBLING = 600, 56
# Bars end at a sixteenth, and at sixteen times.
DOUBLINGS = 4
COLOURS = {"faster": "#4a90c8", "tie": "#aaa", "slower": "#dd7a55"}


def place(speed: float) -> float:
    return AXIS + DOUBLING * max(-DOUBLINGS, min(DOUBLINGS, log2(speed)))


def text(x: float, y: float, words: str, style: str = "") -> str:
    return f'<text x="{x:.0f}" y="{y:.0f}" {style}>{escape(words.replace("`", ""))}</text>'


def bar(y: int, row: Comparison) -> list[str]:
    end, result = place(row.speed.median), row.speed.result
    shapes = [
        text(28, y, row.work),
        f'<rect x="{min(AXIS, end):.0f}" y="{y - 11}" width="{max(abs(end - AXIS), 1):.0f}" height="13" fill="{COLOURS[result]}"/>',
        text(place(2**DOUBLINGS) + 12, y, f"{ratio(row.speed.median)}, {result}"),
    ]
    if row.speed.spread:
        least, greatest = map(place, row.speed.spread)
        shapes.append(f'<line x1="{least:.0f}" x2="{greatest:.0f}" y1="{y - 4.5}" y2="{y - 4.5}" stroke="#222"/>')
    return shapes


def draw(groups: dict[str, list[Comparison]]) -> str:
    y, body = MARGIN + ROW, []
    for title, rows in groups.items():
        y += ROW + 6
        body.append(text(14, y, title, 'font-weight="bold"'))
        for row in rows:
            y += ROW
            body += bar(y, row)
    grid = [text(AXIS - 10, 20, "Quorate is slower", 'text-anchor="end"'), text(AXIS + 10, 20, "Quorate is faster")]
    for power in range(-DOUBLINGS, DOUBLINGS + 1):
        x = place(2.0**power)
        grid.append(f'<path d="M{x:.0f} {MARGIN + ROW}V{y + 8}" stroke="{"#ddd" if power else "#555"}"/>')
        grid.append(text(x, MARGIN + 12, f"{2**power}" if power >= 0 else f"1/{2**-power}", 'text-anchor="middle" fill="#555"'))
    head = f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {WIDTH} {y + 16}" width="{WIDTH}" font-family="sans-serif" font-size="13" fill="#222">'
    return "\n".join([head, '<rect width="100%" height="100%" fill="#fff"/>', *grid, *body, "</svg>\n"])
