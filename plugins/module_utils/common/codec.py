# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Serializes the dataclasses of the model to JSON values and back, driven by their type hints."""

from __future__ import annotations

import enum
import types
from collections.abc import Callable, Mapping
from collections.abc import Set as AbstractSet
from dataclasses import MISSING, fields, is_dataclass
from functools import cache, partial
from typing import Annotated, Any, TypeVar, Union, cast, get_args, get_origin, get_type_hints

from .propstring import parse_bool, parse_list

T = TypeVar("T")
Visitor = Callable[[str, str], str]
"""A function that takes the kind of a name (see :mod:`names`) and the name, and returns the name to use."""
UNSAVED = {"saved": False}
"""The metadata of a field that is not serialized."""
_Builder = Callable[[Any, Visitor], Any]


class Malformed(ValueError):
    """A value does not have the shape that it should. The place is such as ``guest_configs[12].memory``."""

    place = ""

    def __str__(self) -> str:
        return f"{self.place} {self.args[0]}".lstrip(". ")

    def within(self, step: str) -> Malformed:
        """Prepend a key or index to the place of the error, and return the error.

        The place is built only while an error is raised, so valid data costs nothing extra.
        """
        self.place = step + self.place
        return self


def _wrong_type_error(value: Any, wanted: str) -> Malformed:
    """Return an error that says that the value is not of the wanted type."""
    shown = repr(value)
    cut = "…" if len(shown) > 60 else ""
    return Malformed(f"is {shown[:60]}{cut}, not {wanted}")


@cache
def field_types(kind: Any) -> dict[str, Any]:
    """Return the fields of a dataclass with their types, including annotations."""
    known = get_type_hints(kind, include_extras=True)
    return {item.name: known[item.name] for item in fields(kind) if item.metadata != UNSAVED}


_FROM_API: dict[Any, Callable[[Any], Any]] = {
    str: str,
    bool: parse_bool,
    int: lambda value: int(float(value)),
    float: float,
    tuple[str, ...]: parse_list,
    frozenset[str]: lambda value: frozenset(parse_list(value)),
}


@cache
def _simple_fields(kind: Any) -> list[tuple[str, Callable[[Any], Any], bool, bool]]:
    """Return the fields that can be filled directly from a row of the API.

    Each has its name, its conversion, whether it may be None, and whether it is required.
    """
    found = []
    known = get_type_hints(kind)
    for item in fields(kind):
        hint = known[item.name]
        optional = get_origin(hint) in (Union, types.UnionType)
        convert = _FROM_API.get(get_args(hint)[0] if optional else hint)
        if convert is not None:
            required = item.default is MISSING and item.default_factory is MISSING
            found.append((item.name, convert, optional, required))
    return found


def from_api_row(of: Callable[..., T], row: Mapping[str, Any], /, **given: Any) -> T:
    """Create a dataclass from a row of the API, in which simple values have the names of the fields.

    What is missing, empty or makes no sense keeps its default, and so does 0 where None is possible.

    :param given: the values of fields that are not taken from the row in this way. Pass a number here if its default
        would hide an invalid value.
    """
    found = dict(given)
    for name, convert, optional, required in _simple_fields(of):
        value = row.get(name)
        if name in given or value is None or (value == "" and not required):
            continue
        try:
            converted = convert(value)
            found[name] = (converted or None) if optional else converted
        except (TypeError, ValueError):
            continue
    return of(**found)


_SCALARS = frozenset({str, int, float, bool, types.NoneType})


def serialize(value: Any) -> Any:
    """Convert dataclasses, enums and collections to JSON values.

    Sets become sorted lists.
    """
    if type(value) in _SCALARS:
        return value
    if isinstance(value, list | tuple):
        return [serialize(item) for item in value]
    if is_dataclass(value) and not isinstance(value, type):
        return {name: serialize(getattr(value, name)) for name in field_types(type(value))}
    if isinstance(value, enum.Enum):
        return value.value
    if isinstance(value, Mapping):
        return {str(key): serialize(item) for key, item in value.items()}
    if isinstance(value, AbstractSet):
        return sorted(serialize(item) for item in value)
    return value


def deserialize(kind: type[T], value: Any, visit: Visitor = lambda _kind, name: name) -> T:
    """Create a dataclass from its serialized form.

    Unknown keys are ignored; missing ones keep their default.

    :param visit: a function that returns the replacement for each name, also for names that are keys.
    :raises Malformed: a value does not fit its type. The message says which value, and where.
    """
    try:
        result: T = _deserializer_for(cast(Any, kind))(value, visit)
    except Malformed as problem:
        raise problem.within("" if problem.place else "the whole") from None
    return result


@cache
def _deserializer_for(hint: Any) -> _Builder:
    """Return a function that validates a serialized value and converts it to the given type."""
    origin, arguments = get_origin(hint), get_args(hint)
    if origin is Annotated:
        inner = _deserializer_for(arguments[0])
        kind = arguments[1]
        return lambda value, visit: visit(kind, inner(value, visit))
    if origin in (Union, types.UnionType):
        inner = _deserializer_for(next(item for item in arguments if item is not types.NoneType))
        return lambda value, visit: None if value is None else inner(value, visit)
    if origin in (tuple, frozenset):
        return partial(_deserialize_items, origin, _deserializer_for(arguments[0]))
    if origin is not None:
        return partial(_deserialize_mapping, _deserializer_for(arguments[0]), _deserializer_for(arguments[1]))
    if is_dataclass(hint):
        return partial(_deserialize_dataclass, hint)
    return lambda value, _visit: value if value.__class__ is hint else _deserialize_scalar(hint, value)


@cache
def _field_deserializers(kind: Any) -> dict[str, _Builder]:
    return {name: _deserializer_for(hint) for name, hint in field_types(kind).items()}


def _deserialize_items(kind: Any, build: _Builder, value: Any, visit: Visitor) -> Any:
    """Convert a list to a tuple or frozenset, deserializing each item."""
    if not isinstance(value, (list, tuple, AbstractSet)):
        raise _wrong_type_error(value, "a list")
    found = []
    for number, item in enumerate(value):
        try:
            found.append(build(item, visit))
        except Malformed as problem:
            raise problem.within(f"[{number}]") from None
    return kind(found)


def _deserialize_mapping(build_key: _Builder, build: _Builder, value: Any, visit: Visitor) -> Any:
    if not isinstance(value, Mapping):
        raise _wrong_type_error(value, "a mapping")
    found = {}
    for key, item in value.items():
        name = build_key(str(key), visit)
        try:
            found[name] = build(item, visit)
        except Malformed as problem:
            raise problem.within(f".{key}") from None
    return found


def _deserialize_dataclass(kind: Any, value: Any, visit: Visitor) -> Any:
    if not isinstance(value, Mapping):
        raise _wrong_type_error(value, "a mapping")
    builders = _field_deserializers(kind)
    if not builders.keys() <= value.keys():
        for item in fields(kind):
            if item.default is MISSING and item.default_factory is MISSING and item.name not in value:
                raise Malformed("is missing").within(f".{item.name}")
    found = {}
    for name, build in builders.items():
        try:
            if name in value:
                found[name] = build(value[name], visit)
        except Malformed as problem:
            raise problem.within(f".{name}") from None
    return kind(**found)


_NAMED: dict[type, str] = {int: "a whole number", float: "a number", str: "text", bool: "true or false"}


def _deserialize_scalar(hint: Any, value: Any) -> Any:
    """Check that a value has the given scalar or enum type, and convert it."""
    if isinstance(hint, type) and issubclass(hint, enum.Enum):
        try:
            return hint(value)
        except ValueError:
            choices = ", ".join(str(item.value) for item in hint)
            raise _wrong_type_error(value, f"one of {choices}") from None
    if hint is float and isinstance(value, int) and not isinstance(value, bool):
        return float(value)
    if not isinstance(value, hint) or (hint is int and isinstance(value, bool)):
        raise _wrong_type_error(value, _NAMED.get(hint, str(hint)))
    return value
