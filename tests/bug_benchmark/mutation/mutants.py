"""Lists the mutants of a lock with mutmut, and draws a sample. Needs requirements.txt."""

import collections
import dataclasses
import difflib
import hashlib
import random

import libcst as cst
import libcst.matchers as m
from mutmut.file_mutation import MutationVisitor
from mutmut.node_mutation import mutation_operators

SEED = 1
PER_LOCK = 30

_LOGGING = m.Name(m.MatchRegex("(?i).*logger.*"))
_REJECTS_ARGUMENT = m.If(orelse=None, body=m.IndentedBlock([m.SimpleStatementLine(
    [m.Raise(m.Call(m.Name("ValueError") | m.Name("TypeError")))])]))


@dataclasses.dataclass
class Mutant:
    lock: str
    name: str  # Depends on the change, and not on its line number.
    source: str
    diff: str


def _names(node):
    return {name.value for name in m.findall(node, m.Name())}


def _reachable_names(module, driver):
    """Returns the names that the driver uses, directly or through the module's functions."""
    names, count = _names(driver) | {"__init__"}, 0
    functions = m.findall(module, m.FunctionDef())
    while count < len(names):
        count = len(names)
        names = names.union(*(_names(one.body) for one in functions if one.name.value in names))
    return names


class _Visitor(MutationVisitor):
    """Applies the rule of README.md for what is mutated."""

    def __init__(self, reachable):
        super().__init__(mutation_operators, ignore_lines=set())
        self._reachable = reachable

    def _skip_node_and_children(self, node):
        if isinstance(node, cst.FunctionDef):  # mutmut itself skips every decorated function.
            return node.name.value not in self._reachable
        is_logging = isinstance(node, cst.SimpleStatementLine) and m.findall(node, _LOGGING)
        return (is_logging or m.matches(node, m.Raise() | m.Decorator() | _REJECTS_ARGUMENT)
                or super()._skip_node_and_children(node))


def draw(lock, source, driver):
    """Returns the two halves of the lock's sample, and the number of all its mutants."""
    visitor = _Visitor(_reachable_names(cst.parse_module(source), cst.parse_module(driver)))
    module = cst.MetadataWrapper(cst.parse_module(source)).visit(visitor)

    # Equal changes in different places are numbered, so each has its own name.
    seen = collections.Counter()

    def name(mutation):
        change = tuple(map(module.code_for_node, (mutation.original_node, mutation.mutated_node)))
        seen[change] += 1
        return f"{lock}/{hashlib.sha256(repr((change, seen[change])).encode()).hexdigest()[:6]}"

    def mutant(name, mutation):
        mutated = module.deep_replace(mutation.original_node, mutation.mutated_node).code
        lines = difflib.unified_diff(source.splitlines(), mutated.splitlines(), n=2, lineterm="")
        return Mutant(lock, name, mutated, "\n".join(list(lines)[2:]))

    named = [(name(mutation), mutation) for mutation in visitor.mutations]
    sample = [mutant(*one) for one in random.Random(f"{SEED} {lock}").sample(named, PER_LOCK)]
    return (sample[:PER_LOCK // 2], sample[PER_LOCK // 2:]), len(named)
