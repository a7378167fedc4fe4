"""Turns the OPTIONS of a backend into the options of its node."""

from __future__ import annotations

import inspect
import os
import re
import typing

from django.conf import settings
from django.core.exceptions import ImproperlyConfigured
from django.db import connections

from .._node import Node

Options = typing.Dict[str, typing.Any]

NODE_OPTIONS = frozenset(inspect.signature(Node).parameters)
_DEFAULT_LISTEN = "[::]:7001"
_KEYWORDS = {"NAME": "dbname", "USER": "user", "PASSWORD": "password", "HOST": "host", "PORT": "port"}
# The beginnings of libpq's keywords that say where and how to log in. A database's other OPTIONS tune the site's own
# connections, and libpq refuses those that belong to Django or psycopg.
_LOGIN_OPTIONS = (*_KEYWORDS.values(), "passfile", "service", "options", "ssl", "gss", "krb", "require", "channel_binding")
_FILE_OPTIONS = "passfile", "sslcert", "sslkey", "sslrootcert", "sslcrl"


def has_table(options: Options) -> bool:
    """Whether the options select a CacheNode that keeps sessions: one with a registry and without peers, or a
    private one."""
    return ("registry" in options or "peers" in options) and not options.get("peers")


def has_password(address: str) -> bool:
    """Whether a URL or a connection string has a password."""
    return re.search(r"://[^/]*:[^/]*@|password\s*=", address) is not None


def node_options(options: Options) -> Options:
    """Raises ImproperlyConfigured for the usual mistakes in OPTIONS. The node checks the rest."""
    if unknown := sorted(options.keys() - NODE_OPTIONS):
        raise ImproperlyConfigured(f"OPTIONS has {unknown}, which are no options of vigil.Node. Check their spelling, "
                                   "remove those of Redis, and put a setting such as FAIL_OPEN beside BACKEND")
    if "secret" in options and not options["secret"]:
        raise ImproperlyConfigured("the option secret is empty. Check the variable or the file that it comes from")
    if "group" in options and not options.keys() & {"registry", "peers", "node_id"}:
        raise ImproperlyConfigured('OPTIONS has a group, but no way to find it. Add "registry": "default", or peers')
    if not (registry := options.get("registry")):
        return options
    if isinstance(registry, str) and "=" not in registry and "://" not in registry:
        registry = _connection_string(registry)
    elif has_password(str(registry)):
        raise ImproperlyConfigured("the option registry has a password, which Django's debug page and its error reports "
                                   "would show. Name a database of DATABASES instead, or set PGPASSWORD")
    return {**({} if options.get("peers") else {"listen": _DEFAULT_LISTEN}), **options, "registry": registry}


def _connection_string(alias: str) -> str:
    if alias not in settings.DATABASES:
        raise ImproperlyConfigured("the option registry is neither a connection string of PostgreSQL nor a name in "
                                   f"DATABASES, which has {sorted(settings.DATABASES)}")
    database = connections[alias]
    if database.vendor != "postgresql":
        raise ImproperlyConfigured(
            f"the option registry names the database {alias!r}, whose engine is {database.settings_dict['ENGINE']}. "
            "The node connects by itself, and speaks only PostgreSQL's protocol. Name a PostgreSQL database, or use peers")
    given = database.settings_dict["OPTIONS"]
    words = {name: value for name, value in given.items() if name.startswith(_LOGIN_OPTIONS) and value is not None}
    words.update({keyword: value for name, keyword in _KEYWORDS.items() if (value := database.settings_dict[name])})
    if role := given.get("assume_role"):
        words["options"] = f"{words.get('options', '')} -c role=" + role.replace("\\", "\\\\").replace(" ", "\\ ")
    for name in _FILE_OPTIONS:  # The host has another working directory.
        if name in words and os.path.exists(words[name]):
            words[name] = os.path.abspath(words[name])
    return " ".join("{}='{}'".format(name, str(value).replace("\\", "\\\\").replace("'", "\\'"))
                    for name, value in words.items())
