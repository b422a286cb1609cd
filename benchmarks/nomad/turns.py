"""Lets clusters take turns, and prints the medians as rows of a Markdown table."""
from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from statistics import median
from typing import TypeVar

from contestants import Contestant

Result = TypeVar("Result")


def take_turn(number: int, clusters: list[Contestant], measure: Callable[[Contestant], Result]) -> list[Result]:
    """Each turn begins with another cluster, so that none always follows the same one, whose disk may still be busy."""
    first = number % len(clusters)
    results = {cluster: measure(cluster) for cluster in clusters[first:] + clusters[:first]}
    return [results[cluster] for cluster in clusters]


def median_ratio(own: Iterable[float], other: Iterable[float]) -> float:
    """The machine changes its speed, so each ratio is taken within a turn."""
    return median(one / another for one, another in zip(own, other))


def print_row(cells: Iterable[object]) -> None:
    print("|", " | ".join(map(str, cells)), "|", flush=True)


def print_header(titles: Sequence[str]) -> None:
    print_row(titles)
    print("|---" * len(titles) + "|", flush=True)


def titles_of(clusters: list[Contestant]) -> list[str]:
    return [f"`{cluster.title}`" if cluster.program else cluster.title for cluster in clusters]


def print_times(title: str, turns: list[list[float]]) -> None:
    """Prints the median and the range of each cluster's seconds, and its ratio to the first cluster's."""
    reference, *others = zip(*turns)
    print_row([title, format_times(reference), *(f"{format_times(own)}, {median_ratio(own, reference):.2f}" for own in others)])


def format_times(seconds: Sequence[float]) -> str:
    return f"{median(seconds):.2f} ({min(seconds):.2f} to {max(seconds):.2f})"
