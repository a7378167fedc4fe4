"""What vigil.django offers beyond Django's own cache interface: tags, guards, sessions, locks and the option registry.

    django_test.py LIBRARY
"""

import asyncio
import concurrent.futures
import contextlib
import contextvars
import copy
import importlib
import itertools
import logging
import os
import pathlib
import re
import signal
import sys
import time
import types
import unittest.mock

import django
import redis
from asgiref.sync import ThreadSensitiveContext, sync_to_async
from django.conf import settings
from django.contrib.sessions.backends.base import UpdateError
from django.core.cache import cache, caches
from django.core.cache.utils import make_template_fragment_key
from django.core.exceptions import ImproperlyConfigured
from django.core.handlers.asgi import ASGIHandler
from django.core.handlers.wsgi import WSGIHandler
from django.core.signals import request_finished, request_started
from django.db import connection, transaction
from django.http import HttpResponse, StreamingHttpResponse
from django.middleware.cache import FetchFromCacheMiddleware, UpdateCacheMiddleware
from django.template import Context, Engine
from django.template.response import SimpleTemplateResponse
from django.test import Client, RequestFactory, override_settings
from django.urls import path
from django.utils.cache import _generate_cache_header_key, get_cache_key
from django.utils.translation import gettext_lazy
from django.views.decorators.cache import cache_page

TESTS = pathlib.Path(__file__).resolve().parents[1]
sys.path.append(str(TESTS / "install"))
import programs
from programs import until

vigil = programs.import_vigil()
backends = importlib.import_module("vigil.django")
logging.getLogger("vigil").setLevel(logging.CRITICAL)
SQLITE = {"ENGINE": "django.db.backends.sqlite3", "NAME": ":memory:"}
settings.configure(SECRET_KEY="test", ALLOWED_HOSTS=["*"], USE_I18N=False, DATABASES={"default": SQLITE, "other": dict(SQLITE)})
django.setup()


def view(key_prefix, vary=lambda: "Accept"):
    """Returns a function that requests a cached page, which differs at each rendering."""
    page = cache_page(600, key_prefix=key_prefix)(lambda _: HttpResponse(os.urandom(8), headers={"Vary": vary()}))
    return lambda accept="a": page(RequestFactory().get("/", HTTP_ACCEPT=accept)).content


def render(price, seconds=600):
    template = Engine(builtins=["django.templatetags.cache"]).from_string("{% cache seconds f %}{{ price }}{% endcache %}")
    return template.render(Context({"price": price, "seconds": seconds}))


def in_request(view):
    request_started.send(None)
    try:
        return view()
    finally:
        request_finished.send(None)


def on_thread(function, *arguments):
    with concurrent.futures.ThreadPoolExecutor() as pool:
        return pool.submit(function, *arguments).result()


def urls_of(root_view):
    return type("Urls", (), {"urlpatterns": [path("", root_view), path("inner", lambda _: HttpResponse())]})


def get_by_wsgi():
    with contextlib.closing(WSGIHandler()(RequestFactory().get("/").environ, lambda *_: None)) as response:
        return response.content


def get_by_asgi():
    async def get():
        received, sent = asyncio.Queue(), asyncio.Queue()
        received.put_nowait({"type": "http.request"})
        async with ThreadSensitiveContext():  # The handler has one only since Django 4.
            await ASGIHandler()({"type": "http", "method": "GET", "path": "/"}, received.get, sent.put)
        return [sent.get_nowait() for _ in range(2)][1]["body"]

    return asyncio.run(get())


class SiteTest(programs.ProgramTest):
    def setUp(self):
        super().setUp()
        self.configure()

    def configure(self, fails_open=False, **options):
        options = {"peers": "", "socket_dir": self.directory / "private", "host_timeout": 60, "open_timeout": 200} | options
        self.enterContext(override_settings(CACHES={
            "default": {"BACKEND": "vigil.django.Cache", "FAIL_OPEN": fails_open, "OPTIONS": options}}))
        self.addCleanup(cache.node.close)

    def configure_without_group(self, fails_open=False):
        """The only peer never answers. The old JOINING file spares the calls their wait for a new node."""
        own, silent = programs.free_addresses(2)
        self.configure(fails_open, group="g", secret="s" * 32, peers=silent, listen=own, socket_dir=self.directory / "alone")
        os.utime(self.directory / "alone/JOINING", (0, 0))

    def durable(self):
        backend = backends.DurableCache("", {"OPTIONS": {"data_dir": self.directory / "data", "open_timeout": 200}})
        self.addCleanup(backend.node.close)
        return backend


class Entries(SiteTest):
    def test_a_tag_deletes_its_entries_of_all_versions(self):
        cache.set("a", 1, tags=["x"]), cache.set_many({"b": 2}, version=2, tags=["y", 7]), cache.set("kept", 5, tags=["z"])
        self.assertEqual((cache.get_or_set("c", 3, tags=["x"]), asyncio.run(cache.aget_or_set("d", 4, tags=[7]))), (3, 4))
        self.assertEqual((cache.get_many("acd"), cache.get("b", version=2)), ({"a": 1, "c": 3, "d": 4}, 2))
        cache.delete_tags("x", [7])
        self.assertEqual((cache.get_many([*"acd", "kept"]), cache.get("b", version=2)), ({"kept": 5}, None))
        self.assertEqual((cache.add("kept", 6), cache.delete("kept"), cache.get("kept")), (False, True, None))
        self.assertEqual((cache.add("a", 7), cache.get("a"), cache.delete("c"), cache.touch("d")), (True, 7, False, False))
        cache.set("n", 1, tags=[gettext_lazy("news")])
        self.assertEqual((cache.incr("n"), cache.touch("n", 3000), cache.get("n")), (2, True, 2))
        cache.delete_tags(gettext_lazy("news"))
        self.assertNotIn("n", cache)
        self.assertRaises(TypeError, cache.set, "k", 1, tags="tag")
        self.assertRaisesRegex(vigil.InvalidArgumentError, "64", cache.set, "k", 1, tags=range(65))

    def test_a_page_has_its_key_prefix_as_a_tag(self):
        catalog, news = view("shop.catalog"), view("news")
        before = catalog(), news()
        self.assertEqual((catalog(), news()), before)
        cache.delete_tags("shop.catalog")
        self.assertEqual((catalog() == before[0], news() == before[1], catalog() == catalog()), (False, True, True))

    def test_a_page_is_cached_after_its_headers_have_changed(self):
        vary = "Accept"
        page = view("", lambda: vary)
        page("a")
        vary = "Accept, Origin"
        self.assertEqual(page("b"), page("b"))

    def test_a_change_during_the_rendering_keeps_the_page_out(self):
        changes = []
        page = view("catalog", lambda: changes and changes.pop()() or "Accept")
        header_list = _generate_cache_header_key("catalog", RequestFactory().get("/"))
        for change in lambda: cache.delete_tags("catalog"), cache.clear, lambda: cache.delete_many([header_list]):
            for has_header_list in False, True:
                cache.clear()
                has_header_list and page("b")
                changes.append(change)
                old = page()
                self.assertNotIn(old, (page(), page()))
                self.assertEqual(page(), page())

    def test_a_change_during_the_rendering_keeps_the_fragment_out(self):
        def changed():
            cache.delete(make_template_fragment_key("f"))
            return "old"

        views = lambda: render(changed), lambda: render(changed()), lambda: render("new"), lambda: render("unused")
        self.assertEqual([in_request(each) for each in views], ["old", "old", "new", "new"])

    def test_a_fragment_with_a_timeout_of_zero_is_not_stored(self):
        self.assertEqual((in_request(lambda: render("first", 0)), render("second")), ("first", "second"))

    def test_a_job_or_a_thread_reads_fragments_but_stores_none(self):
        self.assertEqual(render("read by a job before a change"), "read by a job before a change")
        self.assertEqual(in_request(lambda: on_thread(render, "of an unknown request")), "of an unknown request")
        self.assertEqual(render("read after the request"), "read after the request")
        self.assertEqual(in_request(lambda: on_thread(contextvars.copy_context().run, render, "new")), "new")
        self.assertEqual(render("unused"), "new")

    def test_a_job_stores_no_fragment_while_its_client_has_an_open_stream(self):
        self.enterContext(override_settings(ROOT_URLCONF=urls_of(lambda _: StreamingHttpResponse(map(render, ["new"])))))
        response = Client().get("/")
        render("of any age"), on_thread(contextvars.copy_context().run, render, "of any age")
        self.assertEqual((response.getvalue(), render("unused")), (b"new", "new"))

    def test_a_thread_without_the_context_of_its_request_stores_no_page(self):
        def price_view(request):
            price = prices.pop()
            cache.delete_tags("catalog")
            return on_thread(cache_page(600, key_prefix="catalog")(lambda _: HttpResponse(price)), request)

        prices = ["old"]
        self.enterContext(override_settings(ROOT_URLCONF=urls_of(price_view)))
        self.assertEqual(get_by_wsgi(), b"old")
        self.assertNotEqual(view("catalog")(), b"old")

    def test_a_request_that_opens_the_node_stores_no_rendering(self):
        def price_view(request):
            fragment = render(price)
            return cache_page(600)(cache_page(600)(lambda _: HttpResponse(fragment + price)))(request)

        for (name, get), is_imported in itertools.product({"wsgi": get_by_wsgi, "asgi": get_by_asgi}.items(), (True, False)):
            options = settings.CACHES["default"]["OPTIONS"] | {"socket_dir": self.directory / f"{name}{is_imported}"}
            with self.subTest(name, is_imported=is_imported), override_settings(
                    ROOT_URLCONF=urls_of(price_view), CACHES={"default": {"BACKEND": "vigil.django.Cache", "OPTIONS": options}}):
                is_imported or request_started.disconnect(backends._stamps._begin_request)
                served = []
                for price in "1", "2", "3":
                    served.append(get())
                    request_started.connect(backends._stamps._begin_request)
                self.addCleanup(cache.node.close)
                self.assertEqual(served, [b"11", b"22", b"22"])
                self.assertEqual(render("unused"), "2")

    def test_a_request_within_a_view_does_not_end_the_outer_one(self):
        @cache_page(600)
        def outer(_):
            changes and changes.pop()()
            inner()
            return HttpResponse(os.urandom(8))

        def by_client():
            return Client().get("/inner")

        def by_handler():
            return WSGIHandler()(RequestFactory().get("/inner").environ, lambda *_: None)

        self.enterContext(override_settings(ROOT_URLCONF=urls_of(outer)))
        for get, inner in [*itertools.product((get_by_wsgi, get_by_asgi, lambda: Client().get("/").content), (by_client, by_handler)),
                           (get_by_wsgi, lambda: by_handler().close())]:
            cache.clear()
            changes = [cache.clear]
            old, new = get(), get()
            self.assertEqual((old == new, get()), (False, new))

    def test_the_copy_that_the_middleware_stores_has_the_tag_of_its_page(self):
        page = cache_page(600, key_prefix="catalog")(lambda _: HttpResponse(os.urandom(8)))

        def built_from_a_hit(request):
            return HttpResponse(page(copy.copy(request)).content)

        def on_a_thread(request):
            return on_thread(page, request)

        def hit_on_a_thread(request):
            return on_thread(page, copy.copy(request))

        def built_from_another_url(_):
            return HttpResponse(page(RequestFactory().get("/other")).content)

        def with_many_other_pages(request):
            content = page(request).content
            for number in range(101):
                cache_page(600)(lambda _: HttpResponse())(RequestFactory().get(f"/{number}"))
            return HttpResponse(content)

        def get():
            return in_request(lambda: UpdateCacheMiddleware(FetchFromCacheMiddleware(inner))(RequestFactory().get("/")).content)

        self.enterContext(override_settings(CACHE_MIDDLEWARE_KEY_PREFIX="site"))
        inners = page, built_from_a_hit, on_a_thread, hit_on_a_thread, built_from_another_url, with_many_other_pages
        for inner, tag in itertools.product(inners, ("catalog", "site")):
            with self.subTest(inner.__name__, tag=tag):
                cache.clear()
                inner in (built_from_a_hit, hit_on_a_thread) and page(RequestFactory().get("/"))
                old = get()
                self.assertEqual(get(), old)
                cache.delete_tags(tag)
                self.assertNotEqual(get(), old)

    def test_a_job_keeps_the_stamp_of_a_page_that_it_renders_later(self):
        page = cache_page(600)(lambda _: SimpleTemplateResponse(types.SimpleNamespace(render=lambda *_: "old")))
        reused = RequestFactory().get("/")
        for request in lambda: RequestFactory().get("/"), lambda: reused:
            cache.clear()
            first, old = page(request()), page(request())
            first.render()
            cache.clear()
            page(request())
            self.assertNotEqual(old.render().content, view("")())

    def test_a_page_that_has_missed_in_another_task_has_the_stamp_of_its_request(self):
        changes = [cache.clear]
        fetch = FetchFromCacheMiddleware(lambda _: changes and changes.pop()() or HttpResponse(os.urandom(8)))
        site = UpdateCacheMiddleware(lambda request: contextvars.copy_context().run(fetch, request))
        old, new, hit = (in_request(lambda: site(RequestFactory().get("/")).content) for _ in range(3))
        self.assertEqual((old == new, hit), (False, new))

    def test_a_rendering_without_a_miss_removes_the_page_that_it_refreshes(self):
        def refresh():
            request = RequestFactory().get("/", HTTP_ACCEPT="a")
            request._cache_update_cache = True
            UpdateCacheMiddleware(lambda _: HttpResponse(b"of any age", headers={"Vary": vary}))(request)

        page = view("")
        for run, vary in (refresh, "Accept"), (lambda: in_request(refresh), "Accept"), (refresh, "Origin"):
            cache.clear()
            old = page()
            run()
            self.assertNotIn(page(), (old, b"of any age"))

    def test_an_asgi_request_has_the_stamp_from_a_signal_in_another_task(self):
        async def request(view):
            async with ThreadSensitiveContext():  # As in the handler of Django 5.
                await asyncio.gather(sync_to_async(request_started.send)(ASGIHandler))
                rendered = await sync_to_async(view)()
                await sync_to_async(request_finished.send)(ASGIHandler)
                return rendered

        views = lambda: cache.delete(make_template_fragment_key("f")) or render("old"), lambda: render("new"), lambda: render("")
        self.assertEqual([asyncio.run(request(each)) for each in views], ["old", "new", "new"])

    def test_a_fragment_is_stored_on_a_node_that_a_durable_cache_has_opened(self):
        options = {"data_dir": self.directory / "data", "open_timeout": 200}
        self.durable()
        with override_settings(CACHES={"default": {"BACKEND": "vigil.django.Cache", "OPTIONS": options}}):
            cache.clear()
            self.assertEqual((in_request(lambda: render("first")), render("second")), ("first", "first"))

    def test_overlapping_renderings_leave_a_page(self):
        overlapping, rendered = [lambda: rendered.append(contextvars.Context().run(page))], []
        page = view("catalog", lambda: overlapping and overlapping.pop()() or "Accept")
        page()
        self.assertEqual([page()], rendered)

    def test_overlapping_renderings_leave_a_page_that_the_site_looks_up_itself(self):
        def get():
            request = RequestFactory().get("/")
            request._cache_update_cache = True
            return (key := get_cache_key(request)) and cache.get(key) or site(request)

        overlapping, rendered = [lambda: rendered.append(contextvars.Context().run(in_request, get).content)], []
        site = UpdateCacheMiddleware(lambda _: overlapping and overlapping.pop()() or HttpResponse(os.urandom(8)))
        in_request(get)
        self.assertEqual([in_request(get).content], rendered)

    def test_incr_version_refuses_to_lose_tags(self):
        cache.set("tagged", 1, tags=["x"]), cache.set("plain", 2)
        self.assertRaisesRegex(vigil.FailedPreconditionError, "has tags", cache.incr_version, "tagged")
        self.assertRaises(vigil.FailedPreconditionError, asyncio.run, cache.aincr_version("tagged"))
        self.assertEqual((cache.get("tagged"), cache.incr_version("plain"), cache.get("plain", version=2)), (1, 2, 2))

    def test_a_new_rendering_replaces_the_page_whose_list_of_headers_was_deleted(self):
        page = view("catalog")
        old = page()
        self.assertTrue(cache.delete(_generate_cache_header_key("catalog", RequestFactory().get("/"))))
        self.assertNotIn(old, (page(), page()))
        self.assertEqual(page(), page())

    def test_the_fill_of_a_page_is_not_journalled(self):
        self.configure_without_group()
        page = view("catalog")
        self.assertEqual((page("a"), page("b")), (page("a"), page("b")))
        self.configure(**settings.CACHES["default"]["OPTIONS"] | {"host_timeout": 0.05})
        host = programs.pause_host_in(self.directory / "alone")
        view("news")()
        os.kill(host, signal.SIGCONT)
        self.assertEqual(list(self.directory.glob("alone/invalidations/*/*")), [])

    def test_get_or_set_returns_the_value_that_was_added_meanwhile(self):
        self.assertEqual(cache.get_or_set("a", lambda: cache.add("a", "theirs") and "mine"), "theirs")
        self.assertEqual(asyncio.run(cache.aget_or_set("b", lambda: cache.add("b", "theirs") and "mine")), "theirs")

    def test_ttl_is_that_of_django_redis_and_a_timeout_may_be_text(self):
        for each in cache, self.durable():
            each.set("text", 1, "3000"), each.set("lasting", 1, None), each.get_or_set("loaded", 1, 3000)
            self.assertEqual((each.ttl("lasting"), each.ttl("missing")), (None, 0))
            for key in "text", "loaded":
                self.assertIn(each.ttl(key), range(3000 - self.TIMEOUT_SECONDS, 3001))

    def test_a_durable_batch_is_one_command(self):
        durable, data = self.durable(), {f"k{number}": number for number in range(50)}
        self.assertEqual((durable.set_many(data), durable.get_many([*data, "none"])), ([], data))
        durable.delete_many(data)
        calls = durable.node.redis().info("commandstats")
        self.assertEqual([calls["cmdstat_" + name]["calls"] for name in ("msetex", "mget", "del")], [1, 1, 1])
        self.assertEqual(durable.get_many(data), {})

    def test_the_code_of_the_manual_runs(self):
        _, code = re.findall(r"```python\n(.*?)```", (TESTS.parent / "docs/django.md").read_text(), re.S)
        printed = []
        exec(code, {"cache": cache, "transaction": transaction, "update_price": str, "print": printed.append})
        self.assertEqual(printed, [0])

    def test_a_registry_must_be_a_database_of_postgresql(self):
        for name, reason in ("host=db password=hunter2", "has a password"), ("default", "sqlite3"), ("missing", r"\['default', 'other'\]"):
            self.assertRaisesRegex(ImproperlyConfigured, reason, backends.Cache("", {"OPTIONS": {"registry": name}}).get, "k")

    def test_a_mistake_in_the_settings_is_named(self):
        for options, reason in ({"CLIENT_CLASS": ""}, "CLIENT_CLASS"), ({"secret": ""}, "empty"), ({"group": "g"}, "registry"):
            self.assertRaisesRegex(ImproperlyConfigured, reason, backends.Cache("", {"OPTIONS": options}).get, "k")
        self.assertRaisesRegex(ImproperlyConfigured, "into OPTIONS", backends.Cache, "", {"max_memory": "1gb"})
        self.assertRaisesRegex(vigil.InvalidArgumentError, "MAX_STALENESS is '10s'", backends.Cache, "", {"MAX_STALENESS": "10s"})

    def test_a_leftover_location_of_redis_does_not_become_a_name_in_metrics(self):
        for location in "redis://:hunter2@db/1", "unix:///redis.sock?password=hunter2", ["redis://a", "redis://b"]:
            with self.assertRaisesRegex(vigil.InvalidArgumentError, "remove it") as refused:
                backends.Cache(location, {})
            self.assertNotIn("hunter2", str(refused.exception))


class Guards(SiteTest):
    def finishes(self):
        """Returns a list that gets an item at each orderly end of a guard."""
        ends, end = [], vigil.ChangeGuard.__exit__
        self.enterContext(unittest.mock.patch.object(
            vigil.ChangeGuard, "__exit__", lambda guard, kind, *rest: (end(guard, kind, *rest), kind or ends.append(1))[0]))
        return ends

    def expect_open(self, key):
        """Only the group's repeated invalidations can remove a value that is set now."""
        cache.set(key, "old", None)
        until(lambda: key not in cache)

    def test_it_ends_after_the_outermost_commit_of_each_database(self):
        ends = self.finishes()
        with transaction.atomic("other"):
            with transaction.atomic():
                with transaction.atomic(), cache.guard_change("key", tags=["tag"]):
                    pass
            self.assertEqual(ends, [])
            cache.set("key", "old"), cache.set("tagged", "old", tags=["tag"])
        self.assertEqual((ends, cache.get_many(["key", "tagged"])), ([1], {}))
        with cache.guard_change("key"), transaction.atomic():
            cache.set("key", "old")
        self.assertEqual((ends, cache.get("key")), ([1, 1], None))

    def test_it_stays_open_after_an_exception_a_rollback_or_a_manual_transaction(self):
        with self.assertRaises(KeyError), cache.guard_change("raised"):
            raise KeyError
        with transaction.atomic():
            with cache.guard_change("undone"):
                pass
            transaction.set_rollback(True)
        connection.set_autocommit(False)
        with cache.guard_change("manual"):
            pass
        connection.set_autocommit(True)
        for key in "raised", "undone", "manual":
            self.expect_open(key)

    def test_many_in_one_transaction_hold_few_sockets(self):
        before = len(os.listdir("/proc/self/fd"))
        with transaction.atomic():
            for number in range(150):
                with cache.guard_change(("row", number)):
                    pass
            self.assertLess(len(os.listdir("/proc/self/fd")), before + 110)
            cache.set(("row", 0), "old")
        self.assertNotIn(("row", 0), cache)
        self.expect_open(("row", 149))

    def test_without_a_group_the_block_runs_only_with_fail_open(self):
        self.configure_without_group()
        with self.assertRaises(vigil.Error), cache.guard_change("k"):
            self.fail("the block has run")
        self.enterContext(unittest.mock.patch("vigil._job.deliver_before_exit"))
        self.configure(True, **settings.CACHES["default"]["OPTIONS"])
        with transaction.atomic("other"):
            with transaction.atomic():
                with cache.guard_change("k"):
                    pass
                cache.get_or_set("k", "old")
            self.assertIsNone(cache.get("k"))
            transaction.set_rollback(True, "other")


class Sessions(SiteTest):
    def login(self, engine="vigil.django"):
        session = importlib.import_module(engine).SessionStore()
        session["user"] = "ann"
        session.save()
        return session

    def test_a_session_is_no_cache_entry(self):
        for engine in "vigil.django", "django.contrib.sessions.backends.cache":
            session = self.login(engine)
            cache.clear()
            self.assertEqual(type(session)(session.session_key)["user"], "ann")
            self.assertEqual(cache.get_many([session.cache_key]), {session.cache_key: {"user": "ann"}})
            self.assertTrue(cache.touch(session.cache_key, 3000))
            self.assertIn(cache.ttl(session.cache_key), range(3000 - self.TIMEOUT_SECONDS, 3001))
            self.assertFalse(cache.add(session.cache_key, {}))
            cache.delete_many([session.cache_key])
            self.assertEqual(type(session)(session.session_key).load(), {})

    def test_the_copy_that_cached_db_keeps_is_a_cache_entry(self):
        cache.set(key := "django.contrib.sessions.cached_db" + 32 * "k", {"user": "ann"})
        cache.clear()
        self.assertNotIn(key, cache)

    def test_a_save_changes_a_session_but_does_not_undo_a_logout(self):
        session = self.login()
        session["user"] = "bob"
        session.save()
        self.assertEqual((other := backends.SessionStore(session.session_key))["user"], "bob")
        other.flush()
        self.assertRaises(UpdateError, session.save)
        self.assertFalse(session.exists(session.session_key))

    def test_a_session_expires(self):
        session = self.login()
        session.set_expiry(-1)
        session.save()
        until(lambda: not session.exists(session.session_key))

    def test_the_port_refuses_bad_arguments(self):
        for words in "t k v 0", "t k v -1", "t k v 1000 nx xx", "t k v 1000 other":
            self.assertRaises(redis.ResponseError, cache.node.redis().execute_command, "TABLE.SET", *words.split())


class Locks(SiteTest):
    def test_one_holder_at_a_time(self):
        lock, rival = cache.lock("l"), cache.lock("l", blocking_timeout=0.01)
        self.assertFalse(lock.locked())
        with lock, concurrent.futures.ThreadPoolExecutor(1) as thread:
            self.assertEqual((lock.owned(), rival.owned(), rival.locked(), rival.acquire()), (True, False, True, False))
            self.assertEqual(thread.submit(lambda: (lock.owned(), lock.acquire(blocking=False))).result(), (False, False))
            self.assertRaises(redis.exceptions.LockError, rival.__enter__)
            self.assertRaises(backends.LockError, rival.release)
            self.assertRaises(backends.LockError, lock.extend, 1)
        self.assertEqual((lock.locked(), rival.acquire(blocking=False), rival.release()), (False, True, None))

    def test_a_waiter_raises_in_an_outage(self):
        self.enterContext(unittest.mock.patch("vigil.django._lock._OUTAGE_SECONDS", 0.05))
        self.enterContext(unittest.mock.patch.object(cache.node._port, "call", side_effect=vigil.UnavailableError("away")))
        self.assertRaises(vigil.UnavailableError, cache.lock("l").acquire, sleep=0.1)

    def test_it_expires_at_its_timeout_unless_it_is_extended(self):
        lock = cache.lock("l", timeout=3600)
        self.assertTrue(lock.acquire() and lock.reacquire() and lock.extend(1) and lock.owned())
        began = time.monotonic()
        lock.extend(0.05, replace_ttl=True)
        with caches["default"].lock("l"):
            self.assertGreaterEqual(time.monotonic() - began, 0.05)
            self.assertRaises(redis.exceptions.LockNotOwnedError, lock.extend, 1)
            self.assertRaises(redis.exceptions.LockNotOwnedError, lock.release)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[2:])
