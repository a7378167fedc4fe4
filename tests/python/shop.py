"""An application for workers_test.py: a Django site with tasks for Celery and RQ, on one shared node."""

import json
import logging
import os
import pathlib

from django.conf import settings
from django.core.cache import cache
from django.core.wsgi import get_wsgi_application
from django.http import HttpResponse
from django.urls import path
from django.views.decorators.cache import cache_page

import vigil

logging.getLogger("vigil").setLevel(logging.ERROR)  # The tests cause outages.
OPTIONS = json.loads(os.environ.get("NODE_OPTIONS") or pathlib.Path("../options.json").read_text("ascii"))
settings.configure(
    ROOT_URLCONF=__name__, SECRET_KEY="test", ALLOWED_HOSTS=["*"], DEBUG_PROPAGATE_EXCEPTIONS=True, USE_I18N=False,
    CACHES={"default": {"BACKEND": "vigil.django.Cache", "OPTIONS": OPTIONS},
            "sessions": {"BACKEND": "vigil.django.DurableCache", "LOCATION": "sessions", "OPTIONS": OPTIONS}},
    SESSION_ENGINE="vigil.django", SESSION_CACHE_ALIAS="sessions",
    MIDDLEWARE=["django.contrib.sessions.middleware.SessionMiddleware"])
node = cache.node


@cache_page(3600)
def page(_, name):
    return HttpResponse(f"{name} {os.urandom(8).hex()}")


def count(_, name):
    """Counts as django-ratelimit does."""
    try:
        return HttpResponse(1 if cache.add(name, 1) else cache.incr(name))
    except (ValueError, vigil.Error):
        return HttpResponse("unknown")


def login(request, name):
    try:
        request.session["name"] = name
        request.session.create()
        return HttpResponse(request.session.session_key)
    except vigil.Error as error:
        return HttpResponse(str(error), status=503)
    finally:
        request.session.modified = False


def name_of(request, key):
    return HttpResponse(type(request.session)(key).get("name", "unknown"))


urlpatterns = [path("page/<name>", page), path("login/<name>", login), path("name/<key>", name_of),
               path("count/<name>", count), path("worker", lambda _: HttpResponse(os.getpid()))]
site = get_wsgi_application()


def record(number):
    node.set(f"done:{number}", "", timeout=60)


def __getattr__(name):
    """Celery takes a second to import, so only its worker does."""
    if name != "tasks":
        raise AttributeError(name)
    import celery  # pylint: disable=import-outside-toplevel
    tasks = celery.Celery(broker=node.url.replace("unix", "redis+socket", 1))
    tasks.task(record, name="record")
    return tasks
