"""An application for django_move_test.py. With REDIS_URL it is the old release, and otherwise the new one, whose
settings are those of docs/django.md."""

import contextlib
import json
import logging
import os
import pathlib
import re

from django.conf import settings
from django.core.cache import cache
from django.core.wsgi import get_wsgi_application
from django.db import connection, transaction
from django.http import HttpResponse
from django.urls import path
from django.views.decorators.cache import cache_page

logging.getLogger("vigil").setLevel(logging.ERROR)  # The test causes an outage.
IS_OLD = "REDIS_URL" in os.environ
release = {"os": os}
if IS_OLD:
    release.update(CACHES={"default": {"BACKEND": "django_redis.cache.RedisCache", "LOCATION": os.environ["REDIS_URL"]}},
                   SESSION_ENGINE="django.contrib.sessions.backends.cache")
else:
    manual = (pathlib.Path(__file__).resolve().parents[2] / "docs/django.md").read_text()
    exec(re.findall(r"```python\n(.*?)```", manual, re.S)[0], release)
    release["CACHES"]["default"]["OPTIONS"].update(json.loads(os.environ["NODE_OPTIONS"]))
settings.configure(
    ROOT_URLCONF=__name__, SECRET_KEY="test", ALLOWED_HOSTS=["*"], USE_I18N=False,
    DATABASES={"default": json.loads(os.environ["DATABASE"])}, CACHES=release["CACHES"],
    SESSION_ENGINE=release["SESSION_ENGINE"], MIDDLEWARE=["django.contrib.sessions.middleware.SessionMiddleware"])


def query(statement):
    with connection.cursor() as cursor:
        cursor.execute(statement)
        return cursor.fetchone()[0]


def price(_):
    return HttpResponse(cache.get_or_set("price", lambda: query("SELECT price FROM tea"), 3600))


def change(_):
    with transaction.atomic(), contextlib.nullcontext() if IS_OLD else cache.guard_change("price", tags=["catalog"]):
        changed = query("UPDATE tea SET price = price + 1 RETURNING price")
    if IS_OLD:
        cache.delete("price"), cache.delete_pattern("views.decorators.cache.cache_page.catalog.*")
    return HttpResponse(changed)


@cache_page(3600, key_prefix="catalog")
def page(_):
    return HttpResponse(query("SELECT price FROM tea"))


def visit(request):
    request.session["visits"] = request.session.get("visits", 0) + 1
    cache.set("visited", True), cache.add("visits", 0)
    return HttpResponse(request.session["visits"])


def report(_):
    if acquired := (lock := cache.lock("report", timeout=60)).acquire(blocking=False):
        lock.release()
    return HttpResponse(acquired)


urlpatterns = [path(view.__name__, view) for view in (price, change, page, visit, report)]
urlpatterns.append(path("health", lambda _: HttpResponse("up")))
site = get_wsgi_application()
if not IS_OLD:
    cache.node
