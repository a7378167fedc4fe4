"""Runs PostgreSQL and PgBouncer for a test. `.ci/setup tools` provides the programs.

Each server has the database shop, which the role shop owns. Its password is PASSWORD.
"""

import contextlib
import glob
import os
import pathlib
import shutil
import signal
import socket
import subprocess
import time

PASSWORD = "tiger-lily-42"
PATIENCE_SECONDS = 60
_SEARCHED = ":".join([os.environ["PATH"], "/usr/sbin", *glob.glob("/usr/lib/postgresql/*/bin")])
POSTGRES = shutil.which("postgres", path=_SEARCHED)
PGBOUNCER = shutil.which("pgbouncer", path=_SEARCHED)
# The programs refuse to run as root. In a user namespace they have another number, and the same files.
_NOT_AS_ROOT = ["unshare", "--map-user=1", "--map-group=1"] if os.geteuid() == 0 else []
NEEDS = "the cases need PostgreSQL and psql (.ci/setup tools), and user namespaces if they run as root"


def can_run() -> bool:
    return bool(POSTGRES and shutil.which("psql")) and not subprocess.run([*_NOT_AS_ROOT, "true"], check=False).returncode


class Server:
    """A program that listens on a TCP port, and does not outlast this process."""

    def __init__(self, command: list[str], log: pathlib.Path, host: str, port: int) -> None:
        self._command, self._log, self.host, self.port = command, log, host, port
        self.start()

    def start(self) -> None:
        with open(self._log, "a", encoding="utf-8") as log:
            self._process = subprocess.Popen([*_NOT_AS_ROOT, "setpriv", "--pdeathsig=KILL", *self._command],
                                             stdout=log, stderr=log)
        deadline = time.monotonic() + PATIENCE_SECONDS
        while not self._is_ready():
            assert self._process.poll() is None and time.monotonic() < deadline, self._log.read_text()
            time.sleep(0.05)

    def _is_ready(self) -> bool:
        with socket.socket() as probe:
            return probe.connect_ex((self.host, self.port)) == 0

    def url(self, user: str = "shop", password: str = PASSWORD) -> str:
        return f"postgresql://{user}:{password}@{self.host}:{self.port}/shop"

    def send_signal(self, number: int) -> None:
        """Signals the server, and then its children, each of which has a process group of its own."""
        self._process.send_signal(number)
        for status in pathlib.Path("/proc").glob("[0-9]*/status"):
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                if f"\nPPid:\t{self._process.pid}\n" in status.read_text():
                    os.kill(int(status.parent.name), number)

    def stop(self) -> None:
        self.send_signal(signal.SIGCONT)
        self._process.send_signal(signal.SIGQUIT)
        self._process.wait(PATIENCE_SECONDS)


class Postgres(Server):
    def __init__(self, directory: pathlib.Path, host: str, port: int) -> None:
        assert POSTGRES, NEEDS
        program, data = pathlib.Path(POSTGRES).resolve(), directory / "postgres"
        subprocess.run([*_NOT_AS_ROOT, program.with_name("initdb"), "--no-sync", "--locale=C", "--encoding=UTF8",
                        "--username=admin", "--auth=trust", data], stdout=subprocess.DEVNULL, check=True)
        (data / "pg_hba.conf").write_text("host all,replication admin samenet trust\nhost all all samenet scram-sha-256\n")
        settings = ["unix_socket_directories=", "fsync=off", "jit=off", "shared_buffers=8MB",
                    "dynamic_shared_memory_type=mmap"]
        self.command = [str(program), "-h", host, *(f"--{each}" for each in settings)]
        super().__init__([*self.command, "-D", str(data), "-p", str(port)], directory / "postgres.log", host, port)
        self.sql(f"CREATE ROLE shop LOGIN PASSWORD '{PASSWORD}'", "CREATE DATABASE shop OWNER shop", database="postgres")

    def psql(self, database: str = "shop") -> list[str]:
        return ["psql", "--no-psqlrc", "--quiet", "--no-align", "--tuples-only", "--set=ON_ERROR_STOP=1",
                f"postgresql://admin@{self.host}:{self.port}/{database}"]

    def _is_ready(self) -> bool:
        return super()._is_ready() and not subprocess.run(
            [*self.psql("postgres"), "--command="], capture_output=True, check=False).returncode

    def sql(self, *statements: str, database: str = "shop") -> str:
        """Runs the statements as the administrator."""
        return subprocess.check_output([*self.psql(database), *(f"--command={each}" for each in statements)],
                                       text=True).strip()

    def connections(self) -> list[str]:
        """Returns the server's process ID for each connection of a registry."""
        return self.sql("SELECT pid FROM pg_stat_activity WHERE application_name = 'vigil'").split()


class Standby(Postgres):
    """A streaming replica of `primary`, which applies each commit `delay_seconds` late."""

    def __init__(self, directory: pathlib.Path, primary: Postgres, port: int, delay_seconds: int) -> None:
        primary.stop()
        data = shutil.copytree(directory / "postgres", directory / "standby")
        primary.start()
        (data / "standby.signal").touch()
        Server.__init__(self, [*primary.command, "-D", str(data), "-p", str(port),
                               f"--primary_conninfo=host={primary.host} port={primary.port} user=admin",
                               f"--recovery_min_apply_delay={delay_seconds}s"], directory / "standby.log", primary.host, port)


class PgBouncer(Server):
    """Shares one connection to `postgres` among all clients, a transaction at a time."""

    def __init__(self, directory: pathlib.Path, postgres: Postgres, port: int) -> None:
        (directory / "users.txt").write_text(f'"shop" "{PASSWORD}"\n')
        (directory / "pgbouncer.ini").write_text(f"""
[databases]
shop = host={postgres.host} port={postgres.port}
[pgbouncer]
listen_addr = {postgres.host}
listen_port = {port}
unix_socket_dir =
auth_type = scram-sha-256
auth_file = {directory}/users.txt
pool_mode = transaction
default_pool_size = 1
""")
        super().__init__([str(PGBOUNCER), str(directory / "pgbouncer.ini")], directory / "pgbouncer.log",
                         postgres.host, port)
