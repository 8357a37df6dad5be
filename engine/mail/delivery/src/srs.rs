//! Reverses the SRS addresses at which the bounces of forwarded mail arrive.
//!
//! Invariant: an SRS address accepts mail only if its hash is ours. An invalid one never reaches a
//! catch-all.

use crate::accept::Problem;
use estafette_directory::{DataKey, Directory, OutsideTarget, Resolution, Targets, Via};
use estafette_srs::{Error, Srs};
use estafette_types::{Address, Domain, LocalPart, ReversePath};

/// The local parts from which servers send bounces and address probes, if not from the null sender.
pub(crate) const BOUNCE_SENDERS: [&str; 3] = ["mailer-daemon", "postmaster", "double-bounce"];

/// Returns whether `address` is in a hosted domain and looks like an SRS address. An account or an
/// alias of that name takes precedence.
pub(crate) fn is_srs(directory: &Directory, address: &Address) -> bool {
    estafette_srs::is_srs(address.local.as_str())
        && directory.receiving_domain(&address.domain).is_some()
        && directory.account_at(address).is_none()
        && directory.alias_at(address).is_none()
}

/// Returns whether a bounce can have this sender. Other mail to SRS addresses is refused.
pub(crate) fn is_bounce_sender(sender: &ReversePath) -> bool {
    match sender {
        ReversePath::Null => true,
        ReversePath::Address(address) => BOUNCE_SENDERS.contains(&address.local.folded().as_str()),
    }
}

/// Like [`Directory::resolve`], but an SRS address yields its [`original_sender`].
pub(crate) fn resolve(
    directory: &Directory,
    key: &DataKey,
    address: &Address,
) -> Result<Resolution, Problem> {
    if !is_srs(directory, address) {
        return Ok(directory.resolve(address));
    }
    let srs = Srs::new(directory.srs().secrets.iter().filter_map(|secret| key.open(secret).ok()));
    let address = reverse(&srs, address).map_err(Problem::Srs)?;
    let outside = vec![OutsideTarget { address, via: Via::Srs, is_bcc: false, passed_by: None }];
    Ok(Resolution::Deliver(Targets { outside, ..Targets::default() }))
}

/// Returns the sender of the forwarded message, if `targets` are those of an SRS address.
pub(crate) fn original_sender(targets: &Targets) -> Option<&Address> {
    targets.outside.first().filter(|target| target.via == Via::Srs).map(|target| &target.address)
}

fn reverse(srs: &Srs, address: &Address) -> Result<Address, Error> {
    let (local, domain) = srs.reverse(address.local.as_str(), estafette_storage::now_ms() / 1000)?;
    let local = LocalPart::parse_foreign(&local).map_err(|_| Error::Malformed)?;
    Ok(Address { local, domain: Domain::parse(&domain).map_err(|_| Error::Malformed)? })
}
