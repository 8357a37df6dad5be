//! The metrics that this crate emits.

use estafette_metrics::Section::Sessions;
use estafette_metrics::{Label, Metric, counter};

const LISTENER: Label = ("listener", &[]);

/// This crate's part of the catalogue of metrics.
pub const METRICS: &[Metric] = &[
    counter(
        Sessions,
        "estafette_logins_total",
        &[
            LISTENER,
            (
                "result",
                &[
                    "success",
                    "invalid_credentials",
                    "invalid_token",
                    "service_disabled",
                    "account_disabled",
                    "authorization_failed",
                    "rate_limited",
                    "unavailable",
                ],
            ),
        ],
        "Login attempts, including those of HTTP API requests.",
    ),
    counter(
        Sessions,
        "estafette_openid_requests_total",
        &[
            ("endpoint", &["discovery", "keys", "token", "userinfo", "introspection"]),
            ("result", &["answered", "failed"]),
        ],
        "Requests to identity providers. A failed one got no response, or a server error.",
    ),
    counter(
        Sessions,
        "estafette_sessions_revoked_total",
        &[(
            "reason",
            &[
                "account_disabled",
                "account_deleted",
                "domain_suspended",
                "mailbox_disabled",
                "service_disabled",
                "moving",
                "password_changed",
                "requested",
            ],
        )],
        "Authenticated sessions that were ended by a change of their account, or on request.",
    ),
    counter(
        Sessions,
        "estafette_login_cache_lookups_total",
        &[("result", &["hit", "retained", "miss"])],
        "Lookups in the cache of verified credentials. A miss costs one Argon2 hash, and a retained entry 1/64 of one.",
    ),
    counter(
        Sessions,
        "estafette_ldap_password_checks_total",
        &[("result", &["accepted", "cached", "rejected", "remembered", "unavailable"])],
        "Password checks of LDAP accounts. A cached or a remembered result needs no bind of the user.",
    ),
    counter(
        Sessions,
        "estafette_ldap_syncs_total",
        &[("result", &["complete", "unconfirmed", "failed"])],
        "Syncs with the LDAP servers of customers, without dry runs.",
    ),
    counter(
        Sessions,
        "estafette_ldap_sync_changes_total",
        &[("action", &[])],
        "Changes that LDAP syncs have made.",
    ),
];
