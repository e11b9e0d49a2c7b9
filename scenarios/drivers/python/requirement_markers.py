"""Evaluates what the environment markers of requirements say about the version of Python."""

from __future__ import annotations

import ast
import re
import sys

OPERAND = r"""(\w+|"[^"]*"|'[^']*')"""
COMPARISON = re.compile(rf"{OPERAND}\s*([<>=!~]+|\bnot\s+in\b|\bin\b)\s*{OPERAND}")
VERSIONS = {
    "python_version": (*sys.version_info[:2], 0),
    "python_full_version": sys.version_info[:3],
}


def compare(variable: str, operator: str, literal: str) -> bool | None:
    """Returns None unless this compares the version of Python with a plain release."""
    match = re.fullmatch(r"(\d+(?:\.\d+){0,2})(\.\*)?", literal.strip("'\""))
    if not match or variable not in VERSIONS:
        return None

    numbers = tuple(map(int, match[1].split(".")))
    ours, theirs = VERSIONS[variable], (*numbers, 0, 0)[:3]
    is_equal = ours[: len(numbers)] == numbers if match[2] else ours == theirs
    is_compatible = ours >= theirs and ours[: len(numbers) - 1] == numbers[:-1]
    results = {"==": is_equal, "!=": not is_equal, "~=": is_compatible}
    results.update(
        {"<": ours < theirs, "<=": ours <= theirs, ">": ours > theirs, ">=": ours >= theirs}
    )
    return results.get(operator)


def applies(marker: str, unknown: bool) -> bool:
    """Returns whether a marker holds, if each condition that cannot be evaluated is `unknown`."""

    def value(node: ast.expr) -> bool:
        if isinstance(node, ast.BoolOp):
            return (all if isinstance(node.op, ast.And) else any)(map(value, node.values))
        return (
            node.value
            if isinstance(node, ast.Constant) and isinstance(node.value, bool)
            else unknown
        )

    expression = COMPARISON.sub(lambda match: f" {compare(*match.groups())} ", marker)
    try:
        return value(ast.parse(expression.strip() or "True", mode="eval").body)
    except SyntaxError:
        return unknown


def from_poetry(constraint: str) -> str:
    """Converts a constraint on Python, such as ">=3.8,<3.10 || ^3.12", to a marker."""

    def comparison(operator: str, version: str) -> str:
        if operator in ("", "~") and version.count(".") < 2:
            return f"python_full_version == '{version}.*'"
        standard = {"": "==", "^": ">=", "~": "~="}.get(operator, operator)
        return f"python_full_version {standard} '{version}'"

    alternatives = (re.findall(r"([<>=!~^]*)\s*(\d[\w.*]*)", one) for one in constraint.split("||"))
    return " or ".join(
        " and ".join(comparison(*clause) for clause in clauses) for clauses in alternatives
    )
