#!/usr/bin/env python3
"""Draws README's figures: reads the rows that `run` prints, and writes an SVG to stdout.

usage: chart.py ROWS.jsonl...    Of two rows with the same name, the later one counts.
       chart.py --rows          Prints the names of the rows that it draws.
"""
import fileinput
import json
import math
import sys

# The row, its label, its unit. For a rate more is better, for a time or a cost less.
FIGURES = {
    "A cache in the two processes that are not master, at 4,000 requests a second": [
        ("cache_hit", "A hit", "&#181;s"),
        ("cache_miss", "A miss", "&#181;s"),
        ("cache_cpu", "Requests for a second of CPU", "k/s"),
    ],
    "The same, against a local cache in front of Redis": [
        ("cache_hit_near", "A hit", "&#181;s"),
        ("cache_miss_near", "A miss", "&#181;s"),
        ("cache_cpu_near", "Requests for a second of CPU", "k/s"),
    ],
    "The same cache at full speed, where most loaded values are not replicated": [
        ("cache_1_thread", "1 thread, loopback", "k/s"),
        ("cache_1_thread_near", "1 thread, against a local cache and Redis", "k/s"),
        ("cache_8_threads", "8 threads, loopback", "k/s"),
        ("cache_1_thread_1ms", "1 thread, round trip of 1 ms", "k/s"),
        ("cache_8_threads_1ms", "8 threads, round trip of 1 ms", "k/s"),
    ],
    "A store in the same processes, on loopback": [
        ("application_few_writes", "8 threads, one call in twenty writes", "k/s"),
        ("application_half_writes", "8 threads, half of the calls write", "k/s"),
        ("application_8_writers", "8 threads write", "k/s"),
        ("application_1_writer", "1 thread writes", "k/s"),
        ("application_8_quorum_writers", "8 threads write, and wait for a quorum", "k/s"),
        ("application_1_quorum_writer", "1 thread writes, and waits for a quorum", "k/s"),
        ("recipe_jobs", "Jobs through a queue", "k/s"),
        ("recipe_locks", "Locks taken and released", "k/s"),
    ],
    "The same store, with a round trip of 1 ms": [
        ("application_few_writes_1ms", "8 threads, one call in twenty writes", "k/s"),
        ("application_half_writes_1ms", "8 threads, half of the calls write", "k/s"),
        ("application_8_writers_1ms", "8 threads write", "k/s"),
        ("application_8_quorum_writers_1ms", "8 threads write, and wait for a quorum", "k/s"),
    ],
    "In any process": [
        ("get_vs_redis_unix_median_latency", "One read", "ns"),
        ("pause_sigkill", "Pause after SIGKILL of the master", "ms"),
        ("full_sync_1m_1kib", "Full sync of 1 GiB", "s"),
    ],
    "In the master's process": [
        ("write_throughput_with_two_replicas_vs_redis", "Writes, two replicas", "k/s"),
        ("write_throughput_with_two_replicas_on_disk_vs_redis_aof", "The same, on disk", "k/s"),
    ],
    "As a server, with Redis' clients": [
        ("get_unpipelined", "GET", "k/s"),
        ("set_unpipelined", "SET", "k/s"),
        ("get_pipelined", "GET, pipelines of 32", "k/s"),
        ("set_pipelined", "SET, pipelines of 32", "k/s"),
        ("set_quorum", "SET that waits for a replica", "k/s"),
        ("pipelined_hset", "HSET, pipelines of 32", "k/s"),
        ("idle_master_cpu", "CPU of an idle master", "%"),
    ],
}
WIDTH, LINE, PARITY, OURS, PEER = 830, 22, 380, 700, 815  # pixels
PER_DOUBLING, BAR_MIN, BAR_MAX = 32, -110, 205


def text(x, y, words, anchor="start", weight="normal"):
    return f'<text x="{x:.0f}" y="{y}" text-anchor="{anchor}" font-weight="{weight}">{words}</text>'


def amount(value, unit):
    return f"{value:,.0f} {unit}" if value >= 100 else f"{value:.3g} {unit}"


def figure(y, row, label, unit):
    ours, peer = row["ours"], row["peer"]
    factor = ours / peer if unit.endswith("/s") else peer / ours
    bar = min(max(PER_DOUBLING * math.log2(factor), BAR_MIN), BAR_MAX)
    return [
        text(15, y, label),
        f'<path d="M{PARITY} {y - 16}v{LINE}" stroke="#57606a"/>',
        text(OURS, y, amount(ours, unit), "end"),
        f'<rect x="{PARITY + min(bar, 0):.1f}" y="{y - 12}" width="{abs(bar):.1f}" height="15" '
        f'fill="{"#0969da" if factor >= 1 else "#d1570a"}"/>',
        text(PARITY + max(bar, 0) + 6, y, f"{factor:.{0 if factor >= 10 else 2}f} &#215;"),
        text(PEER, y, amount(peer, unit), "end"),
    ]


def chart(rows):
    y = LINE
    parts = [
        text(PARITY, y, "Times as good (logarithmic)"),
        text(OURS, y, "Vigil", "end", "bold"),
        text(PEER, y, "Redis/Valkey", "end", "bold"),
    ]
    for heading, figures in FIGURES.items():
        y += LINE + 4
        parts.append(text(15, y, heading, weight="bold"))
        for name, label, unit in figures:
            if rows.get(name, {}).get("peer"):
                y += LINE
                parts += figure(y, rows[name], label, unit)
            else:
                print(f"chart.py: {name} was not measured, and is left out", file=sys.stderr)
    return "\n".join([
        f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" viewBox="0 0 {WIDTH} {y + 14}" '
        'font-family="sans-serif" font-size="13" fill="#1f2328">',
        "<title>Vigil's speed, compared with that of Redis</title>",
        '<rect width="100%" height="100%" rx="6" fill="#fff"/>',
        *parts,
        "</svg>",
    ])


if __name__ == "__main__":
    if sys.argv[1:] == ["--rows"]:
        print(",".join(name for figures in FIGURES.values() for name, _, _ in figures))
        sys.exit()
    measured = [json.loads(line) for line in fileinput.input() if line.startswith('{"row"')]
    print(chart({row["row"]: row for row in measured}))
