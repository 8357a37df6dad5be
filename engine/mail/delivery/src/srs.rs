//! Routes bounces that are addressed to an SRS address back to the original sender.
//!
//! Invariant: mail leaves through an SRS address only if its hash is ours, and only to the one
//! address that the hash covers. An invalid SRS address never reaches a catch-all.

use crate::accept::Problem;
use estafette_directory::{DataKey, Directory, OutsideTarget, Resolution, Targets, Via};
use estafette_srs::{Error, Srs};
use estafette_types::{Address, Domain, LocalPart, ReversePath};

/// The local parts from which servers send bounces and address probes, if not from the null sender.
const BOUNCE_SENDERS: [&str; 3] = ["mailer-daemon", "postmaster", "double-bounce"];
/// How often an address is reversed: SRS1 can stand for an SRS0 address of this server.
const REVERSALS_MAX: usize = 2;

/// Returns whether `address` is in a hosted domain and looks like an SRS address. An account or an
/// alias of that name takes precedence.
pub(crate) fn is_srs(directory: &Directory, address: &Address) -> bool {
    estafette_srs::is_srs(address.local.as_str())
        && directory.is_local_domain(&address.domain)
        && directory.account_at(address).is_none()
        && directory.alias_at(address).is_none()
}

/// Returns whether a bounce can have this sender. Other mail to SRS addresses is not relayed.
pub(crate) fn is_bounce_sender(sender: &ReversePath) -> bool {
    match sender {
        ReversePath::Null => true,
        ReversePath::Address(address) => BOUNCE_SENDERS.contains(&address.local.folded().as_str()),
    }
}

/// Like [`Directory::resolve`], but first reverses an SRS address.
pub(crate) fn resolve(
    directory: &Directory,
    key: &DataKey,
    address: &Address,
) -> Result<Resolution, Problem> {
    if !is_srs(directory, address) {
        return Ok(directory.resolve(address));
    }
    let srs = Srs::new(directory.srs().secrets.iter().filter_map(|secret| key.open(secret).ok()));
    let mut address = address.clone();
    for _ in 0..REVERSALS_MAX {
        if is_srs(directory, &address) {
            address = reverse(&srs, &address).map_err(Problem::Srs)?;
        }
    }
    Ok(match directory.resolve(&address) {
        Resolution::NotLocal => {
            let outside = vec![OutsideTarget { address, via: Via::Srs, is_bcc: false, passed_by: None }];
            Resolution::Deliver(Targets { outside, ..Targets::default() })
        }
        local => local,
    })
}

fn reverse(srs: &Srs, address: &Address) -> Result<Address, Error> {
    let (local, domain) = srs.reverse(address.local.as_str(), estafette_storage::now_ms() / 1000)?;
    let local = LocalPart::parse_foreign(&local).map_err(|_| Error::Malformed)?;
    Ok(Address { local, domain: Domain::parse(&domain).map_err(|_| Error::Malformed)? })
}
