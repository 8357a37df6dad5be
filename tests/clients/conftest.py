"""Fixtures that provide servers, accounts and programs."""

import collections
import gc
import os
import pathlib
import shutil
import sys
import tarfile

import pytest

import programs
import tiers
from alone import is_alone
from clustered import ACCOUNTS, CONFIG
from nodes import CREATED, IO, NODES, PROGRAM, SEED, Cluster, Server  # noqa: F401 (tests take them from here)

DIFFICULT_MAIL = pathlib.Path(__file__).parents[1] / "data" / "mail"
# A test that starts a cluster of its own takes about as long as this many others.
CLUSTER_TEST_WEIGHT = 10


def pytest_configure(config):
    for name, meaning in (tiers.TIERS | tiers.TRAITS).items():
        config.addinivalue_line("markers", f"{name}: {meaning}")
    config.addinivalue_line("markers", "tier(*words): the tier of the test, and its traits; see tiers.py")
    config.addinivalue_line("markers", "needs(*programs): the programs that the test uses; see programs.py")
    sys.addaudithook(programs.audit)
    # An export with an unsafe member must fail its test. The Python of Debian 12 lacks this filter.
    if hasattr(tarfile, "data_filter"):
        tarfile.TarFile.extraction_filter = staticmethod(tarfile.data_filter)


def pytest_report_header():
    return f"nodes: {NODES}; which one is chosen: ESTAFETTE_TEST_SEED={SEED}"


def pytest_ignore_collect(collection_path, config):
    if collection_path.match("test_*.py") and not tiers.may_match(collection_path, config.option.markexpr):
        return True
    return None


@pytest.hookimpl(wrapper=True)
def pytest_collection_modifyitems(items):
    """Applies the tiers before `-m` selects by them, and skips single-node tests on a cluster. Then puts
    the longest files first, so that no worker is left running one alone."""
    for item in items:
        for name in tiers.words_of(item):
            item.add_marker(name)
        if NODES > 1 and (reason := is_alone(item)):
            item.add_marker(pytest.mark.skip(reason=f"of one node: {reason}"))
    yield
    weights = collections.Counter()
    for item in items:
        weights[item.path] += CLUSTER_TEST_WEIGHT if item.get_closest_marker("cluster") else 1
    slow_files = {item.path for item in items if item.get_closest_marker("slow")}
    items.sort(key=lambda item: (item.path not in slow_files, -weights[item.path], item.path))


def pytest_collection_finish():
    """The collected tests live until the end, so the garbage collector need not visit them again."""
    gc.freeze()


@pytest.fixture(scope="module", autouse=True)
def free_disk_reserves():
    """The folders of a file's fixtures stay until the run ends, and their reserves would fill the disk."""
    yield
    for node in CREATED:
        if not node.runs:
            shutil.rmtree(node.data / "store" / "reserve", ignore_errors=True)
    CREATED.clear()


@pytest.fixture(scope="session")
def server(tmp_path_factory):
    """A server shared by all non-destructive tests. It has several shards regardless of the CPU
    count.
    """
    node = Server(tmp_path_factory.mktemp("server"), accounts=40, shards=4, config="""
[login]
failure_delay = "10ms"
failures_per_address = 1000
""").start()
    yield node
    node.stop()


@pytest.fixture
def new_server(tmp_path):
    """A factory for servers that are private to one test."""
    made = []

    def make(**options):
        folder = tmp_path / f"server{len(made)}"
        folder.mkdir()
        node = Server(folder, **options)
        made.append(node)
        return node.start()

    yield make
    for node in made:
        node.stop()


@pytest.fixture
def account(server):
    """An account that no other test uses."""
    server.given = getattr(server, "given", 0) + 1
    return server.accounts[server.given]


@pytest.fixture(scope="module")
@programs.fixture_needs(*programs.INTERNET)
def internet(tmp_path_factory):
    """A private internet, inside which all later tests of the file run; see `internet.py`."""
    from internet import Internet  # Its libraries are slow to import, and most files do not need them.
    with Internet(tmp_path_factory.mktemp("internet")) as made:
        yield made


def beside(name, variable):
    """Finds a harness program through an environment variable, or next to the server binary."""
    programs.require(name)
    named = os.environ.get(variable)
    if named:
        return named
    program = pathlib.Path(shutil.which(PROGRAM) or PROGRAM).resolve().with_name(name)
    if not program.exists():
        pytest.fail(f"{program} does not exist; build it or set {variable}")
    return str(program)


@pytest.fixture(scope="session")
def shared_cluster(tmp_path_factory):
    """A three-node cluster shared by the cluster tests."""
    made = Cluster(tmp_path_factory.mktemp("cluster"), nodes=3, accounts=ACCOUNTS, config=CONFIG).start()
    yield made
    made.stop()


@pytest.fixture
def cluster(shared_cluster):
    """The shared three-node cluster. A test that stops a node must restart it before it ends."""
    yield shared_cluster
    for node in shared_cluster.nodes:
        node.no_panic()
        if not node.runs:
            node.launch()
    for node in shared_cluster.nodes:
        node.wait_ready()
    shared_cluster.settle()


needs = pytest.mark.needs


@pytest.hookimpl(wrapper=True)
def pytest_runtest_setup(item):
    with programs.only(programs.declared(item)):
        return (yield)


# The teardown is not restricted, because it also ends the fixtures of earlier tests.
pytest_runtest_call = pytest_runtest_setup


@pytest.fixture(scope="session")
def difficult_mail():
    """The paths of the project's corpus, and of all files under ESTAFETTE_TEST_MAIL if it is set.
    """
    found = sorted(DIFFICULT_MAIL.glob("*.eml"))
    assert len(found) >= 40
    if folder := os.environ.get("ESTAFETTE_TEST_MAIL"):
        more = sorted(path for path in pathlib.Path(folder).rglob("*") if path.is_file())
        assert more, f"ESTAFETTE_TEST_MAIL: there are no files in {folder}"
        found += more
    return found
