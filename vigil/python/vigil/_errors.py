"""The exceptions of the package."""

from __future__ import annotations


class Error(Exception):
    """The base class of all errors. `code` is one of the result codes in vigil/c.h."""

    code = 2
    may_have_been_applied = False


class OutcomeUnknownError(Error):
    """A write has failed, but may still take effect. After any other error, the write was not applied."""

    code = 4
    may_have_been_applied = True


class ClosedError(Error):
    """The node is closed."""

    code = 1


class LoadError(Error):
    """The loader of another caller has failed."""

    code = 2


class InvalidArgumentError(Error):
    """An argument or an option is not valid."""

    code = 3


class DeadlineExceededError(Error):
    """A read or a wait has not ended in time."""

    code = 4


class NotFoundError(Error):
    """A queue's job no longer exists, or this attempt to run the job has already ended."""

    code = 5


class PermissionDeniedError(Error):
    """The node's directory belongs to another user, or an ACL forbids the call."""

    code = 7


class ResourceExhaustedError(Error):
    """The memory or the disk is full, or the process lacks descriptors."""

    code = 8


class FailedPreconditionError(Error):
    """The call cannot work in this state, so do not repeat it. The text says what to do."""

    code = 9


class AbortedError(Error):
    """Another caller holds the lock, the lock was lost, or a failover has lost the write that a
    receipt refers to."""

    code = 10


class StorageError(Error):
    """The disk has failed, or the directory is damaged."""

    code = 13


class UnavailableError(Error):
    """The group has no master, or the host process of a shared node is unreachable. Nothing was
    applied, so it is safe to try again."""

    code = 14


_DATA_LOSS = 15
_BY_CODE = {each.code: each for each in Error.__subclasses__() if each not in (OutcomeUnknownError, LoadError)}
_BY_CODE[_DATA_LOSS] = StorageError


def error_of(code: int, text: str, may_have_been_applied: bool = False) -> Error:
    error = (OutcomeUnknownError if may_have_been_applied else _BY_CODE.get(code, Error))(text)
    error.code = code
    return error


def is_transient(error: Error) -> bool:
    return error.code in (DeadlineExceededError.code, ResourceExhaustedError.code, UnavailableError.code)


class LateError(DeadlineExceededError):
    """The limit of a guard had passed before its end, which ChangeGuard reports as `was_late`. Or a loaded value is
    older than an invalidation (StampedEntry)."""
