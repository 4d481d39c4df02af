# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Dataclasses of the model as plain values and back: one rule for all of them, driven by their type hints."""

from __future__ import annotations

import enum
import types
from collections.abc import Callable, Mapping
from collections.abc import Set as AbstractSet
from dataclasses import MISSING, fields, is_dataclass
from functools import cache
from typing import Annotated, Any, TypeVar, Union, get_args, get_origin, get_type_hints

from .propstring import truth, words

T = TypeVar("T")
Visitor = Callable[[str, str], str]
"""Takes the kind of a name (see :mod:`names`) and the name."""


class Malformed(ValueError):
    """A value does not have the shape that it should. The place is such as ``guest_configs[12].memory``."""


def _malformed(place: str, value: Any, wanted: str) -> Malformed:
    shown = repr(value)
    return Malformed(f"{place or 'the whole'} is {shown[:60]}{'…' if len(shown) > 60 else ''}, not {wanted}")


@cache
def hints(kind: Any) -> dict[str, Any]:
    """Return the fields of a dataclass with their types, including annotations."""
    known = get_type_hints(kind, include_extras=True)
    return {item.name: known[item.name] for item in fields(kind)}


_FROM_API: dict[Any, Callable[[Any], Any]] = {
    str: str,
    bool: truth,
    int: lambda value: int(float(value)),
    float: float,
    tuple[str, ...]: words,
    frozenset[str]: lambda value: frozenset(words(value)),
}


@cache
def _simple_fields(kind: Any) -> list[tuple[str, Callable[[Any], Any], bool, bool]]:
    """Return name, conversion, whether it may be None, and whether it is required, of what :func:`read` can fill."""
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


def read(of: Callable[..., T], row: Mapping[str, Any], /, **given: Any) -> T:
    """Create a dataclass from a row of the API, in which simple values have the names of the fields.

    What is missing, empty or makes no sense keeps its default, and so does 0 where None is possible.

    :param given: the fields for which that is not so. Numbers belong here if their default would look fine.
    """
    found = dict(given)
    for name, convert, optional, required in _simple_fields(of):
        value = row.get(name)
        if name in given or value is None or (value == "" and not required):
            continue
        try:
            found[name] = convert(value) or None if optional else convert(value)
        except (TypeError, ValueError):
            continue
    return of(**found)


_SCALARS = frozenset({str, int, float, bool, types.NoneType})


def plain(value: Any) -> Any:
    """Values that JSON knows; sets become sorted lists."""
    if type(value) in _SCALARS:
        return value
    if isinstance(value, list | tuple):
        return [plain(item) for item in value]
    if is_dataclass(value) and not isinstance(value, type):
        return {name: plain(getattr(value, name)) for name in hints(type(value))}
    if isinstance(value, enum.Enum):
        return value.value
    if isinstance(value, Mapping):
        return {str(key): plain(item) for key, item in value.items()}
    if isinstance(value, AbstractSet):
        return sorted(plain(item) for item in value)
    return value


def built(kind: type[T], value: Any, visit: Visitor = lambda _kind, name: name) -> T:
    """Create a dataclass from its plain form. Unknown keys are ignored; missing ones keep their default.

    :param visit: replaces names, also those that are keys. :raises Malformed: what does not fit, and where.
    """
    result: T = _built(kind, value, "", visit)
    return result


@cache
def _parts(hint: Any) -> tuple[Any, tuple[Any, ...]]:
    return get_origin(hint), get_args(hint)


def _built(hint: Any, value: Any, place: str, visit: Visitor) -> Any:
    if value.__class__ is hint and hint in _SCALARS:
        return value
    origin, arguments = _parts(hint)
    if origin is Annotated:
        return visit(hint.__metadata__[0], _built(arguments[0], value, place, visit))
    if origin in (Union, types.UnionType):
        if value is None:
            return None
        return _built(next(item for item in arguments if item is not types.NoneType), value, place, visit)
    if origin in (tuple, frozenset):
        if not isinstance(value, list | tuple | AbstractSet):
            raise _malformed(place, value, "a list")
        items = (_built(arguments[0], item, f"{place}[{number}]", visit) for number, item in enumerate(value))
        return tuple(items) if origin is tuple else frozenset(items)
    if origin is not None:
        if not isinstance(value, Mapping):
            raise _malformed(place, value, "a mapping")
        return {
            _built(arguments[0], str(key), place, visit): _built(arguments[1], item, f"{place}.{key}", visit)
            for key, item in value.items()
        }
    if is_dataclass(hint):
        return _object(hint, value, place, visit)
    return _simple(hint, value, place)


def _object(kind: Any, value: Any, place: str, visit: Visitor) -> Any:
    if not isinstance(value, Mapping):
        raise _malformed(place, value, "a mapping")
    known = hints(kind)
    for item in fields(kind) if known.keys() - value.keys() else ():
        required = item.default is MISSING and item.default_factory is MISSING
        if required and item.name not in value:
            raise Malformed(f"{place}.{item.name} is missing".lstrip("."))
    return kind(
        **{
            name: _built(hint, value[name], f"{place}.{name}".lstrip("."), visit)
            for name, hint in known.items()
            if name in value
        }
    )


_NAMED: dict[type, str] = {int: "a whole number", float: "a number", str: "text", bool: "true or false"}


def _simple(hint: Any, value: Any, place: str) -> Any:
    if isinstance(hint, type) and issubclass(hint, enum.Enum):
        try:
            return hint(value)
        except ValueError:
            raise _malformed(place, value, f"one of {', '.join(str(item.value) for item in hint)}") from None
    if hint is float and isinstance(value, int) and not isinstance(value, bool):
        return float(value)
    if not isinstance(value, hint) or (hint is int and isinstance(value, bool)):
        raise _malformed(place, value, _NAMED.get(hint, str(hint)))
    return value
