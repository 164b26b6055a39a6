"""The notation in which schema.py declares the properties of SoftLayer's types for the sandbox's API.

Local properties are sent by default, and relations only if the request's object mask names them. Among the
relations, a bare name is a scalar, `name:Type` leads to one object, `name:Type[]` to a list, and `name:Type!`
to an object that is returned even without a mask. The type `*` is undescribed and accepts any property.
"""

from dataclasses import dataclass


@dataclass(frozen=True)
class Relation:
    """The target of a relation. An empty `kind` is a scalar; an eager one is returned without a mask."""

    kind: str
    many: bool
    eager: bool


@dataclass(frozen=True)
class Type:
    """A type's properties. `counts` maps each `…Count` to the list relation it counts."""

    local: frozenset[str]
    relations: dict[str, Relation]
    counts: dict[str, str]

    @property
    def eager(self) -> list[str]:
        """Return the relations that come with the local properties."""
        return [name for name, relation in self.relations.items() if relation.eager]

    def has(self, name: str) -> bool:
        """Return whether a mask may name this property."""
        return name in self.local or name in self.relations or name in self.counts


def _singular(name: str) -> str:
    if name.endswith("sses"):
        return name.removesuffix("es")
    if name.endswith("ies"):
        return name.removesuffix("ies") + "y"
    return name.removesuffix("s")


def define_type(local: str, relational: str = "") -> Type:
    """Return a type from whitespace-separated lists of its properties."""
    relations = {}
    for word in relational.split():
        name, _, kind = word.partition(":")
        eager = kind.endswith("!")
        kind = kind.removesuffix("!")
        relations[name] = Relation(kind.removesuffix("[]"), kind.endswith("[]"), eager)
    counts = {f"{_singular(name)}Count": name for name, relation in relations.items() if relation.many}
    return Type(frozenset(local.split()), relations, counts)
