"""Assigns every client test to a tier. `deploy/test` selects tests by these markers."""

import functools
import pathlib

import pytest

TIERS = {"default", "full", "long"}
MARKERS = {
    "default": "runs in every tier",
    "full": "runs in the tiers full and long",
    "long": "runs only in the tier long",
    "serial": "measures memory or time, so no other test runs beside it",
    "cluster": "starts a cluster of its own, so it is not repeated for each I/O driver",
    "any_driver": "does not depend on the I/O driver, so only the tier long repeats it on epoll",
    "smoke": "the default tier repeats it on epoll and on three nodes",
    "three_nodes": "the tiers full and long repeat it on three nodes",
    "five_nodes": "the tiers full and long repeat it on five nodes",
}

# The markers of each file. An entry for a single test function replaces that of its file.
TESTS = {
    "test_acme.py": "full cluster",
    "test_acme.py::test_a_request_overtakes_thousands_of_waiting_names": "long cluster",
    "test_cli.py": "default three_nodes five_nodes any_driver",
    "test_cluster.py": "default cluster",
    "test_cluster_away.py": "full cluster",
    "test_cluster_damage.py": "full cluster",
    "test_cluster_fetch.py": "full cluster",
    "test_cluster_filter.py": "full cluster",
    "test_cluster_members.py": "full cluster",
    "test_cluster_move.py": "full cluster",
    "test_cluster_spread.py": "full cluster",
    "test_cluster_upkeep.py": "full cluster",
    "test_credentials.py": "default three_nodes five_nodes any_driver",
    "test_delivery.py": "default any_driver",
    "test_delivery.py::test_an_unanswered_lookup_defers": "full any_driver",
    "test_delivery_hostile.py": "full any_driver",
    "test_delivery_tls.py": "full any_driver",
    "test_dkim.py": "default any_driver",
    "test_dkim.py::test_difficult_mail_passes_two_verifiers": "full any_driver",
    "test_dkim.py::test_the_corpus_passes_two_verifiers": "long",
    "test_dkim.py::test_unusable_keys_are_refused_with_the_reason": "full any_driver",
    "test_dkim_rotation.py": "full three_nodes any_driver",
    "test_domain_dns.py": "full three_nodes any_driver",
    "test_domain_dns.py::test_each_fault_is_named": "default three_nodes any_driver",
    "test_domain_dns.py::test_only_those_who_manage_a_domain_see_its_records": "default any_driver",
    "test_domain_dns.py::test_the_printed_zone_loads_and_passes_the_check": "default three_nodes any_driver",
    "test_dovecot.py": "default",
    "test_durability.py": "full any_driver",
    "test_durability.py::test_three_nodes": "full serial any_driver",
    "test_errors.py": "default three_nodes any_driver",
    "test_filter.py": "default any_driver",
    "test_filter_bayes.py": "default any_driver",
    "test_filter_bayes.py::test_ham_is_learned_from_mail_that_is_sent_answered_or_kept": "full any_driver",
    "test_filter_bayes.py::test_the_classifier_decides_alone_only_with_reports_from_many_accounts": "full any_driver",
    "test_filter_bayes.py::test_recall_on_the_spamassassin_corpus": "long",
    "test_filter_clamd.py": "long",
    "test_filter_defaults.py": "default any_driver",
    "test_filter_envelope.py": "default any_driver",
    "test_filter_forgers.py": "default any_driver",
    "test_filter_large.py": "default any_driver",
    "test_filter_memory.py": "default any_driver",
    "test_filter_policies.py": "default five_nodes any_driver",
    "test_filter_release.py": "default five_nodes any_driver",
    "test_filter_senders.py": "default any_driver",
    "test_filter_settings.py": "default three_nodes any_driver",
    "test_filter_settings.py::test_junk_is_cleaned_by_policy_and_storage_is_kept_by_day": "full any_driver",
    "test_filter_stages.py": "default any_driver",
    "test_filter_stages.py::test_a_hostile_message_is_scored_by_the_scanned_part": "default serial any_driver",
    "test_going_live.py": "full any_driver",
    "test_hostile_certificates.py": "default",
    "test_hostile_connections.py": "default",
    "test_hostile_connections.py::test_clients_that_never_read_are_disconnected": "default serial",
    "test_hostile_connections.py::test_thousands_of_connections_opened_and_dropped": "default serial",
    "test_hostile_connections.py::test_two_thousand_idle_connections": "default serial",
    "test_hostile_input.py": "default",
    "test_hostile_input.py::test_lines_of_ten_megabytes": "default serial",
    "test_hostile_input.py::test_two_hundred_sessions_of_a_megabyte_without_a_line_end": "full serial",
    "test_hostile_logins.py": "default",
    "test_hostile_logins.py::test_many_failures_do_not_hold_up_a_login": "default serial",
    "test_hostile_logins.py::test_timing_does_not_reveal_accounts": "full serial",
    "test_hostile_messages.py": "default",
    "test_hostile_messages.py::test_a_mailbox_of_hostile_messages_is_served": "full",
    "test_hostile_messages.py::test_hostile_structures_are_stored_and_served": "default serial",
    "test_hostile_messages.py::test_no_end_of_data_is_smuggled": "full",
    "test_hostile_start.py": "default",
    "test_hostile_start.py::test_descriptors_run_out": "full",
    "test_imap.py": "default three_nodes",
    "test_imap.py::test_long_searches_do_not_hold_up_others": "full serial three_nodes",
    "test_imap_corpus.py": "default",
    "test_imap_corpus.py::test_the_corpus_comes_back_as_it_was_appended": "long",
    "test_imap_corpus.py::test_the_corpus_comes_back_as_it_was_delivered": "long",
    "test_imap_corpus.py::test_the_corpus_is_shown_as_dovecot_shows_it": "long",
    "test_imap_state.py": "default three_nodes",
    "test_imap_syntax.py": "default",
    "test_import.py": "default three_nodes any_driver",
    "test_import.py::test_a_profile_of_thunderbird": "long",
    "test_import.py::test_offlineimap_tree": "full",
    "test_inbox.py": "default three_nodes",
    "test_inbox.py::test_a_large_inbox_is_renamed_whole": "full three_nodes",
    "test_internet.py": "full any_driver",
    "test_large.py": "full serial",
    "test_limits.py": "default three_nodes any_driver",
    "test_limits.py::test_counts_and_holds_survive_a_restart": "full three_nodes any_driver",
    "test_limits.py::test_ordinary_use_is_not_held": "full three_nodes any_driver",
    "test_lists.py": "default three_nodes any_driver",
    "test_lists.py::test_the_background_refresh_reaches_a_large_domain": "full any_driver",
    "test_login_blocks.py": "default three_nodes any_driver",
    "test_message_log.py": "default three_nodes any_driver",
    "test_message_log.py::test_any_node_answers_for_the_cluster": "full cluster",
    "test_monitoring.py": "full cluster",
    "test_notices.py": "full any_driver",
    "test_operation.py": "default any_driver",
    "test_own_account.py": "default three_nodes any_driver",
    "test_pages.py": "default three_nodes any_driver",
    "test_postfix.py": "full",
    "test_programs.py": "default three_nodes",
    "test_python.py": "default smoke three_nodes",
    "test_queue_commands.py": "default three_nodes any_driver",
    "test_queue_commands.py::test_a_queue_of_several_pages_is_listed_and_changed": "full three_nodes any_driver",
    "test_reference.py": "default any_driver",
    "test_relay.py": "default three_nodes any_driver",
    "test_relay_transport.py": "default any_driver",
    "test_reports.py": "default three_nodes any_driver",
    "test_reports.py::test_a_new_leader_does_not_mail_a_report_again": "full cluster",
    "test_reports.py::test_a_report_on_a_hosted_domain_stays_inside": "full any_driver",
    "test_reports.py::test_tls_reports_go_by_mail_and_https_despite_failing_tls": "full any_driver",
    "test_reports.py::test_the_day_is_reported_once_across_restarts_and_old_reports_expire": "full any_driver",
    "test_roles.py": "default three_nodes any_driver",
    "test_roles_table.py": "default any_driver",
    "test_schemathesis.py": "full any_driver",
    "test_sender_authentication.py": "default any_driver",
    "test_sessions.py": "default three_nodes five_nodes",
    "test_sessions.py::test_a_client_that_stops_reading_a_download_is_disconnected": "full serial five_nodes",
    "test_sessions.py::test_nodes_that_do_not_respond_are_named": "full cluster",
    "test_sign_in.py": "default three_nodes any_driver",
    "test_sign_in.py::test_killing_a_node_signs_nobody_out": "full cluster",
    "test_sign_in.py::test_sessions_expire": "full any_driver",
    "test_shaping.py": "default any_driver",
    "test_shaping.py::test_a_returned_bounce_does_not_use_the_pool_of_the_domain_that_it_names": "full any_driver",
    "test_shaping.py::test_a_stalling_policy_host_does_not_hold_up_the_provider": "full any_driver",
    "test_shaping.py::test_cluster_connection_limits": "full cluster",
    "test_shaping.py::test_cluster_rate": "full cluster",
    "test_shaping.py::test_cluster_slow_down": "full cluster",
    "test_sieve.py": "default any_driver",
    "test_smtp.py": "default three_nodes",
    "test_soak.py": "long serial",
    "test_srs.py": "default three_nodes any_driver",
    "test_srs.py::test_postsrsd_makes_and_reverses_the_same_addresses": "full any_driver",
    "test_thunderbird.py": "long",
    "test_thunderbird_setup.py": "long any_driver",
    "test_user_rules.py": "default five_nodes any_driver",
    "test_visibility.py": "default three_nodes any_driver",
    "test_web.py": "default any_driver",
    "test_web.py::test_certificates_are_imported_and_files_win": "default three_nodes any_driver",
    "test_web.py::test_slow_clients_are_disconnected": "long any_driver",
}


@functools.cache
def check():
    """Fails if an entry names no existing test, or does not name exactly one tier."""
    for name, markers in TESTS.items():
        file, _, function = name.partition("::")
        path = pathlib.Path(__file__).with_name(file)
        if not path.exists() or (function and f"def {function}(" not in path.read_text()):
            raise pytest.UsageError(f"tiers.py lists {name}, which does not exist")
        if len(TIERS.intersection(markers.split())) != 1:
            raise pytest.UsageError(f"tiers.py must give {name} exactly one of {sorted(TIERS)}")


def markers_of(file, function):
    """Returns the marker names of a test function, and fails if it has no tier."""
    check()
    markers = TESTS.get(f"{file}::{function}") or TESTS.get(file)
    if not markers:
        raise pytest.UsageError(f"{file} has no tier; add it to tests/clients/tiers.py")
    return markers.split()
