"""The table and the chart of `bench/run report`. Both show a loss on the same scale as a win."""

import html
import math
import textwrap
import typing

from drivers import shown

# The columns. The heading of a section says who its peer is.
OWN, PEER, INDEXED_PEER = "Estafette", "peer", "Dovecot 2.4 with its index"
# Two runs differ by more than this factor, so a smaller one is neither a win nor a loss.
EQUAL_FACTOR_MAX = 1.1
PAGE_COLUMNS = 100


class Row(typing.NamedTuple):
    label: str
    part: str
    # The title of the figure in the results of the part.
    title: str

    def times_better(self, figures, other):
        """More is better for a rate, and less for all other figures."""
        is_rate = "per second" in self.title or "per CPU second" in self.title
        return figures[OWN] / figures[other] if is_rate else figures[other] / figures[OWN]


SECTIONS = {
    "Three nodes with the filter, beside Postfix, Rspamd, Redis and Dovecot 2.3 with one copy": [
        Row("20 messages a second: CPU time of one, ms", "provider", "steady: CPU time, ms"),
        Row("20 messages a second: median wait for the reply, ms", "provider", "steady: median time until accepted, ms"),
        Row("20 messages a second: disk writes for one, KiB", "provider", "steady: KiB written to the disk"),
        Row("a flood: CPU time of a message, ms", "provider", "flood: CPU time, ms"),
        Row("a flood: messages accepted per second", "provider", "flood: messages accepted per second"),
        Row("idle afterwards: CPU time in a second, ms", "provider", "idle: CPU time, ms"),
        Row("idle afterwards: memory, MiB", "provider", "idle: memory, MiB"),
    ],
    "One node, beside Dovecot 2.3 without a search index": [
        Row("real mail: deliveries per second", "real", "messages per second"),
        Row("real mail: deliveries per CPU second", "real", "messages per CPU second, in final form"),
        Row("real mail: disk writes per byte", "real", "bytes written to the disk per byte"),
        Row("real mail: disk space, MiB", "real", "disk space, MiB"),
        Row("photos: deliveries per CPU second", "photos", "messages per CPU second, in final form"),
        Row("photos: disk writes per byte", "photos", "bytes written to the disk per byte"),
        Row("4 KiB: deliveries per second", "small", "LMTP per second"),
        Row("4 KiB: APPEND per CPU second", "small", "APPEND per CPU second"),
        Row("STORE of one flag per CPU second", "small", "STORE per CPU second"),
        Row("large folder: FETCH FLAGS, ms", "folder", "FETCH FLAGS, ms"),
        Row("large folder: first listing, ms", "folder", "first FETCH (ENVELOPE BODYSTRUCTURE), ms"),
        Row("large folder: SEARCH BODY, ms", "folder", "SEARCH BODY, ms"),
        Row("large folder: STORE, ms", "folder", "STORE, ms"),
        Row("large folder: MOVE, ms", "folder", "MOVE, ms"),
        Row("large folder: EXPUNGE, ms", "folder", "EXPUNGE, ms"),
        Row("large folder: longest delivery meanwhile, ms", "folder", "longest delivery to another account, ms"),
        Row("memory of an empty server, MiB", "memory", "an empty server, MiB"),
        Row("memory of an idle TLS session, KiB", "memory", "an idle TLS session, KiB"),
    ],
    "The import of a Maildir, beside doveadm import without a search index": [
        Row("messages stored per second", "import", "messages per second"),
        Row("messages per second, indexed only by Estafette", "import", "messages per second, indexed"),
        Row("peak memory, MiB", "import", "peak memory, MiB"),
    ],
    "Outgoing mail on one node, beside Postfix": [
        Row("relayed per second", "relay", "messages per second"),
        Row("relayed per second, signed only by Estafette", "relay", "messages per second, signed"),
    ],
}
# The chart's axis is logarithmic. Its lengths are in pixels.
WIDTH, LABEL_X, EQUAL_X, DECADE, LINE, BAR, TOP = 920, 340, 630, 115, 24, 9, 70
TICKS = (3, 10, 30, 100)
COLOURS = {PEER: "#2563eb", INDEXED_PEER: "#d97706"}


def rows_of(part):
    return [row for rows in SECTIONS.values() for row in rows if row.part == part]


def factor(ratio):
    """Returns how many times better or worse a ratio is, which is at least 1."""
    times = max(ratio, 1 / ratio)
    return f"{times:,.0f}×" if times >= 9.95 else f"{times:.1f}×"


def is_loss(ratio):
    return ratio < 1 / EQUAL_FACTOR_MAX


def verdict(ratio):
    if is_loss(ratio):
        return f"**{factor(ratio)} worse**"
    return f"{factor(ratio)} better" if ratio > EQUAL_FACTOR_MAX else "equal"


def table(results):
    lines = [["", OWN, PEER, "Estafette is", INDEXED_PEER, "Estafette is"], ["---"] + ["---:"] * 5]
    ratios = []
    for heading, rows in SECTIONS.items():
        lines.append([f"***{heading}***"] + [""] * 5)
        for row in rows:
            figures = results["parts"][row.part][row.title]
            cells = [row.label, shown(figures[OWN])]
            for other in PEER, INDEXED_PEER:
                cells += [shown(figures[other]), verdict(row.times_better(figures, other))] if other in figures else ["", ""]
            lines.append(cells)
            ratios.append(min(row.times_better(figures, other) for other in (PEER, INDEXED_PEER) if other in figures))
    scale = "" if results["scale"] == 1 else f" at {results['scale']:g} times the full size"
    introduction = (f"One run{scale} of version {results['version']} (SHA-256 {results['sha256'][OWN][:12]}) on {results['date']}, with "
                    f"{results['machine']}. The real mail has {results['average_kib']:.0f} KiB on average. "
                    f"Estafette is worse than a peer in {sum(map(is_loss, ratios))} of the {len(ratios)} rows.")
    return textwrap.fill(introduction, PAGE_COLUMNS, break_on_hyphens=False) + "\n\n" + "".join(f"| {' | '.join(line)} |\n" for line in lines)


def x_of(ratio):
    """A longer bar ends a little beyond the last tick. Its label still has the true factor."""
    limit = 1.3 * TICKS[-1]
    return round(EQUAL_X + DECADE * math.log10(min(max(ratio, 1 / limit), limit)))


def text(left, top, words, anchor="start", more=""):
    return f'<text x="{left}" y="{top}" text-anchor="{anchor}"{more}>{html.escape(words)}</text>'


def bars(row, figures, middle):
    others = [other for other in COLOURS if other in figures]
    yield text(LABEL_X, middle + 4, row.label, "end")
    for place, other in enumerate(others):
        ratio = row.times_better(figures, other)
        top = middle - (BAR + 1) * len(others) // 2 + (BAR + 1) * place
        side, anchor = (4, "start") if ratio >= 1 else (-4, "end")
        yield f'<path d="M{EQUAL_X} {top}H{x_of(ratio)}v{BAR}H{EQUAL_X}z" fill="{COLOURS[other]}"/>'
        yield text(x_of(ratio) + side, top + BAR - 1, factor(ratio), anchor, ' font-size="10"')


def chart(results):
    bottom = TOP + LINE * sum(len(rows) + 1 for rows in SECTIONS.values())
    parts = [f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {WIDTH} {bottom + 10}" font-family="sans-serif" font-size="12">',
             '<rect width="100%" height="100%" fill="white"/>',
             text(EQUAL_X - 10, 20, "■ the peer in the heading", "end", f' fill="{COLOURS[PEER]}"'),
             text(EQUAL_X + 10, 20, f"■ {INDEXED_PEER}", more=f' fill="{COLOURS[INDEXED_PEER]}"'),
             text(EQUAL_X - 10, 42, "← Estafette is worse", "end"), text(EQUAL_X + 10, 42, "Estafette is better →")]
    for tick in (1, *TICKS, *(1 / tick for tick in TICKS)):
        parts += [f'<path d="M{x_of(tick)} {TOP - 4}V{bottom}" stroke="{"#111" if tick == 1 else "#ddd"}"/>',
                  text(x_of(tick), TOP - 9, f"{max(tick, 1 / tick):.0f}×", "middle")]
    top = TOP
    for heading, rows in SECTIONS.items():
        parts += [f'<rect y="{top + 2}" width="{WIDTH}" height="{LINE - 4}" fill="#eee"/>', text(10, top + LINE // 2 + 4, heading, more=' font-weight="bold"')]
        top += LINE
        for row in rows:
            parts += bars(row, results["parts"][row.part][row.title], top + LINE // 2)
            top += LINE
    return "\n".join([*parts, "</svg>\n"])
