"""An application for workers_test.py: a Flask site with tasks for Celery and RQ, on one node."""

import json
import os

import flask

import vigil

node = vigil.Node(**json.loads(os.environ["NODE_OPTIONS"]))
site = flask.Flask(__name__)


@site.put("/<key>")
def put(key):
    try:
        return node.set(key, key, timeout=60)
    except vigil.Error as error:
        return str(error), 503


@site.get("/<key>")
def get(key):
    return node.get(key, b"", freshness="linearizable", timeout=60)


@site.get("/")
def process():
    node.wait_until_ready(60)
    return {"worker": os.getpid(), "owner": node.redis().info()["process_id"]}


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
