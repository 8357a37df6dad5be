//! CAPABILITY (RFC 9051 §6.1.1). The list depends on the state of the session.

use super::super::capabilities::IN_EVERY_STATE;
use super::super::core::{Core, Next, Outcome};
use crate::codec::command::{APPEND_MESSAGES_MAX, Tag};
use crate::codec::response::Code;
use estafette_sasl::Mechanism;

/// The capabilities in the state of the session.
pub(in super::super) fn names(core: &Core) -> Vec<String> {
    let is_offered = |name: &str| !core.config.withdrawn.has(name);
    let mut names = vec!["IMAP4rev1".to_owned()];
    names.extend(IN_EVERY_STATE.iter().filter(|name| is_offered(name)).map(|name| (*name).to_owned()));
    if core.account.is_some() {
        let limits = [("APPENDLIMIT", core.append_limit()), ("SAVELIMIT", APPEND_MESSAGES_MAX as u64)];
        let limits = limits.into_iter().filter(|(name, _)| is_offered(name));
        names.extend(limits.map(|(name, limit)| format!("{name}={limit}")));
        let conditional = [
            ("COMPRESS=DEFLATE", true),
            ("UNAUTHENTICATE", !core.proxied),
            ("JMAPACCESS", core.jmap_url().is_some()),
        ];
        let conditional = conditional.into_iter().filter(|(name, applies)| *applies && is_offered(name));
        names.extend(conditional.map(|(name, _)| name.to_owned()));
        return names;
    }
    if core.can_start_tls() {
        names.push("STARTTLS".to_owned());
    }
    if core.may_log_in() {
        let offers_scram = core.config.offer_scram && !core.config.hide_scram;
        let mechanisms = Mechanism::names(offers_scram, core.config.offer_bearer);
        names.extend(mechanisms.iter().map(|name| format!("AUTH={name}")).filter(|name| is_offered(name)));
    } else {
        names.push("LOGINDISABLED".to_owned());
    }
    names
}

pub(super) fn start(core: &mut Core, tag: Tag) -> Next {
    let names = names(core);
    core.encoder.capability(&names);
    Outcome::ok("CAPABILITY completed").of(tag)
}

/// Refuses a command that needs a withdrawn capability.
pub(super) fn refuse(tag: Tag, capability: &str) -> Next {
    if capability.starts_with("AUTH=") {
        return Outcome::no(Some(Code::Cannot), "Unsupported authentication mechanism").of(tag);
    }
    Outcome::bad("The extension that this command needs is disabled").of(tag)
}
