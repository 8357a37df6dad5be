//! The addresses at which every hosted domain receives DMARC and TLS reports.
//!
//! They exist without an account or alias. The SMTP pipeline takes the reports out of their mail,
//! and what is left goes to the domain's postmaster, never to a catch-all.

use estafette_directory::{Directory, MailboxTarget, Resolution, Targets};
use estafette_types::{Address, LocalPart};

/// The local part to publish in the `rua` tag of a DMARC record.
pub const DMARC_REPORTS: &str = "dmarc-reports";
/// The local part to publish in the `rua` tag of a TLS-RPT record.
pub const TLS_REPORTS: &str = "tls-reports";

/// An address that receives reports.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReportAddress {
    /// No account or alias has the address. A message whose reports were stored is not delivered.
    Implicit,
    /// An account or alias has the address, and gets every message too.
    Held,
}

impl ReportAddress {
    /// Returns whether the local part is that of a report address. This needs no directory.
    pub fn is_named(address: &Address) -> bool {
        [DMARC_REPORTS, TLS_REPORTS].iter().any(|name| address.local.as_str().eq_ignore_ascii_case(name))
    }

    /// Returns `None` unless `address` is a report address of a hosted domain.
    pub fn of(directory: &Directory, address: &Address) -> Option<ReportAddress> {
        if !ReportAddress::is_named(address) || directory.receiving_domain(&address.domain).is_none() {
            return None;
        }
        let is_held = directory.account_at(address).is_some() || directory.alias_at(address).is_some();
        Some(if is_held { ReportAddress::Held } else { ReportAddress::Implicit })
    }
}

/// Resolves an implicit report address to the domain's postmaster, or else to its administrator.
/// Returns `None` for any other address.
pub(crate) fn resolve(directory: &Directory, address: &Address) -> Option<Resolution> {
    ReportAddress::of(directory, address).filter(|kind| *kind == ReportAddress::Implicit)?;
    let postmaster = Address { local: LocalPart::parse("postmaster").ok()?, domain: address.domain.clone() };
    let is_held = directory.account_at(&postmaster).is_some() || directory.alias_at(&postmaster).is_some();
    match directory.resolve(&postmaster) {
        Resolution::Suspended => Some(Resolution::Suspended),
        Resolution::Deliver(targets) if is_held => Some(Resolution::Deliver(targets)),
        _ => {
            let account = directory.domain_named(&address.domain)?.administrator;
            let shard = directory.account(account)?.shard?;
            let mailboxes = vec![MailboxTarget { account, shard, detail: None, is_bcc: false }];
            Some(Resolution::Deliver(Targets { mailboxes, ..Targets::default() }))
        }
    }
}
