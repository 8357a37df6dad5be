//! The fuzz targets. Each module has a function `run`, which panics if a property is violated.
//!
//! To add a target, add its module here, list it in `TARGETS`, and put seeds into `seeds/NAME/`.

mod account_csv;
mod autodiscover_request;
mod dane_chain;
mod directory_apply;
mod directory_command_decode;
mod dkim_key;
mod dkim_sign;
mod dns_check;
mod dns_policy;
mod dsn_recipients;
mod filter_message;
mod http_credentials;
mod imap_command;
mod imap_framer;
mod imap_pattern;
mod imap_session;
mod imap_utf7;
mod import_batch;
mod jmap_email;
mod jmap_request;
mod join_token;
mod list_cursor;
mod mailbox_apply;
mod mailbox_command_decode;
mod mailbox_rows;
mod mailbox_thread_links;
mod mailfile_compression;
mod mailfile_maildir;
mod mailfile_mbox;
mod managesieve_session;
mod mesh_frame;
mod message_log;
mod message_originators;
mod mime_convert;
mod mime_decode;
mod mime_structure;
mod mime_words;
mod mta_sts_policy;
mod pop3_session;
mod proxy_header;
mod report_file;
mod report_record;
mod sasl_exchange;
mod search_index;
mod shard_apply;
mod sieve_script;
mod smtp_arguments;
mod smtp_body;
mod smtp_client_session;
mod smtp_server_session;
mod spam_status;
mod srs_address;
mod types_address;

/// The body of a fuzz target.
pub type Target = fn(&[u8]);

/// Every target with its name, which is also the name of its seed folder and its dictionary.
pub const TARGETS: &[(&str, Target)] = &[
    ("account_csv", account_csv::run),
    ("autodiscover_request", autodiscover_request::run),
    ("directory_apply", directory_apply::run),
    ("directory_command_decode", directory_command_decode::run),
    ("dkim_key", dkim_key::run),
    ("dkim_sign", dkim_sign::run),
    ("dns_check", dns_check::run),
    ("dns_policy", dns_policy::run),
    ("dsn_recipients", dsn_recipients::run),
    ("filter_message", filter_message::run),
    ("http_credentials", http_credentials::run),
    ("imap_command", imap_command::run),
    ("imap_framer", imap_framer::run),
    ("imap_pattern", imap_pattern::run),
    ("imap_session", imap_session::run),
    ("imap_utf7", imap_utf7::run),
    ("import_batch", import_batch::run),
    ("jmap_email", jmap_email::run),
    ("jmap_request", jmap_request::run),
    ("join_token", join_token::run),
    ("list_cursor", list_cursor::run),
    ("mailbox_apply", mailbox_apply::run),
    ("mailbox_command_decode", mailbox_command_decode::run),
    ("mailbox_rows", mailbox_rows::run),
    ("mailbox_thread_links", mailbox_thread_links::run),
    ("mailfile_compression", mailfile_compression::run),
    ("mailfile_maildir", mailfile_maildir::run),
    ("mailfile_mbox", mailfile_mbox::run),
    ("managesieve_session", managesieve_session::run),
    ("mesh_frame", mesh_frame::run),
    ("dane_chain", dane_chain::run),
    ("mta_sts_policy", mta_sts_policy::run),
    ("mime_convert", mime_convert::run),
    ("message_log", message_log::run),
    ("message_originators", message_originators::run),
    ("mime_decode", mime_decode::run),
    ("mime_structure", mime_structure::run),
    ("mime_words", mime_words::run),
    ("pop3_session", pop3_session::run),
    ("proxy_header", proxy_header::run),
    ("report_file", report_file::run),
    ("report_record", report_record::run),
    ("sasl_exchange", sasl_exchange::run),
    ("search_index", search_index::run),
    ("shard_apply", shard_apply::run),
    ("sieve_script", sieve_script::run),
    ("smtp_arguments", smtp_arguments::run),
    ("smtp_body", smtp_body::run),
    ("smtp_client_session", smtp_client_session::run),
    ("smtp_server_session", smtp_server_session::run),
    ("spam_status", spam_status::run),
    ("srs_address", srs_address::run),
    ("types_address", types_address::run),
];
