"""Lists the single-node tests that are skipped on a cluster (ESTAFETTE_TEST_NODES), with reasons.
"""

# A file, or a test of one, by the start of its name.
REASONS = {
    "test_cold_tier": "the blobs and the cache of one node; test_cluster_cold_tier.py has several nodes",
    "test_durability.py": "faults of one process and one disk; estafette-chaos does the same with several nodes",
    "test_hostile_start.py": "how one process starts and stops",
    "test_reference.py": "the reference pages do not depend on the number of nodes",
    "test_soak.py": "what one process keeps in memory",
    "test_large.py": "what one process keeps in memory; test_cluster.py has large messages on several nodes",
    "test_hostile_certificates.py::test_changed_files": "the files of one node",
    "test_hostile_certificates.py::test_the_start_fails": "the files of one node",
    "test_hostile_certificates.py::test_the_self_signed": "the certificate of one node",
    "test_hostile_logins.py::test_sessions_are_limited_by_address": "each node counts the sessions that it has",
    "test_hostile_logins.py::test_timing_does_not_reveal": "differences too small to be seen beside other nodes",
    "test_hostile_connections.py::test_two_thousand_idle": "what one process keeps in memory",
    "test_cli.py::test_check_finds": "the store of one node",
    "test_cli.py::test_a_data_directory_with_a_long_name": "the data directory of one node",
}


def is_alone(item):
    """Returns the reason why a test needs a single node, or `None` if it does not."""
    name = f"{item.path.name}::{item.name}"
    return next((reason for start, reason in REASONS.items() if name.startswith(start)), None)
