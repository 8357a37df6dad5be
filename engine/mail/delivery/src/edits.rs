//! The versions of a message whose header Sieve scripts have edited (RFC 5293), and who gets which.
//! A copy under the result headers of one account's filter policy is a version too.
//!
//! Invariants:
//! - An edit reaches only the script's own copies and the targets that only its redirects add.
//! - A version is never signed on behalf of somebody who did not make all of its edits.
//! - If a version cannot be made, its targets get the unedited message.

use crate::user_rules::MessagePrefix;
use bytes::Bytes;
use estafette_directory::Directory;
use estafette_mailstore::{Error, NewRecipient, Spool, spooling};
use estafette_mime::{field_values, fields};
use estafette_queue::LocalAction;
use estafette_raft::NewBlob;
use estafette_storage::Store;
use estafette_types::{AccountId, Address};
use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::Arc;

/// The maximum number of edited versions of one message.
pub(crate) const VERSIONS_MAX: u32 = 64;
/// The maximum total size of the edited versions of one message. The first is always made.
const VERSIONS_MAX_BYTES: u64 = 256 * 1024 * 1024;
/// The number of bytes of a large message that are copied at a time.
const COPY_BYTES: usize = 1024 * 1024;
/// The fields that say who wrote or sent a message (RFC 5322 §3.6.2, §3.6.6).
const ORIGINATOR_FIELDS: [&str; 4] = ["From", "Sender", "Resent-From", "Resent-Sender"];
/// The fields that report an authentication, on which recipients rely.
const RESULT_FIELDS: [&str; 2] = ["Authentication-Results", "X-Authenticated-Domain"];
/// The prefixes of the fields that an account may change in the mail of another author.
const ANNOTATION_PREFIXES: [&[u8]; 2] = [b"X-", b"List-"];

/// The number of an edited version, from 0. `None` is the unedited message.
pub(crate) type Version = Option<u32>;

#[derive(Debug)]
struct Edited {
    header: Arc<[u8]>,
    /// Whether only the submitter of the message has edited it.
    is_by_submitter: bool,
    blob: Option<NewBlob>,
    /// The filter's copy from which this version descends, and the offset of its body.
    filtered: Option<(NewBlob, u64)>,
}

/// The edited versions of one message.
#[derive(Debug, Default)]
pub(crate) struct Edits {
    versions: BTreeMap<u32, Edited>,
    /// The version of each copy, by account and number, that a script has filed.
    pub(crate) copies: HashMap<(AccountId, u32), Version>,
    /// The version that a redirect has passed to a local account.
    pub(crate) received: HashMap<AccountId, Version>,
    /// The version that a redirect has passed to a remote address.
    pub(crate) addresses: HashMap<Address, Version>,
}

impl Edits {
    /// Registers `header` as an edit of the version `parent` of a message of `size` bytes. Returns
    /// `parent` if there are too many versions.
    pub(crate) fn add(
        &mut self,
        parent: Version,
        header: &Arc<[u8]>,
        by_submitter: bool,
        size: u64,
    ) -> Version {
        let is_by_submitter = by_submitter && self.is_by_submitter(parent);
        let is_same = |known: &Edited| known.header == *header && known.is_by_submitter == is_by_submitter;
        if let Some((number, _)) = self.versions.iter().find(|(_, known)| is_same(known)) {
            return Some(*number);
        }
        let number = u32::try_from(self.versions.len()).unwrap_or(u32::MAX);
        if number >= VERSIONS_MAX
            || (number > 0 && size.saturating_mul(u64::from(number) + 1) > VERSIONS_MAX_BYTES)
        {
            tracing::warn!("too many edited versions of one message; a Sieve header edit is ignored");
            return parent;
        }
        let filtered = self.get(parent).and_then(|parent| parent.filtered.clone());
        self.versions
            .insert(number, Edited { header: Arc::clone(header), is_by_submitter, blob: None, filtered });
        Some(number)
    }

    /// Gives an account the filter's `copy` in place of `message`. The edits of a redirect remain only
    /// if they were made to the same copy.
    pub(crate) fn set_filtered(&mut self, account: AccountId, copy: &NewBlob, message: &NewBlob) {
        if self.filtered(self.received_by(account)).unwrap_or(message).hash() != copy.hash() {
            let version = if copy.hash() == message.hash() { None } else { self.add_filtered(copy) };
            self.received.insert(account, version);
        }
    }

    fn add_filtered(&mut self, copy: &NewBlob) -> Version {
        let is_same = |known: &Edited| known.blob.as_ref().is_some_and(|blob| blob.hash() == copy.hash());
        if let Some((number, _)) = self.versions.iter().find(|(_, known)| is_same(known)) {
            return Some(*number);
        }
        let number = u32::try_from(self.versions.len()).ok().filter(|number| *number < VERSIONS_MAX)?;
        let header: Arc<[u8]> = MessagePrefix::of(copy).ok()?.message().header().into();
        let blob = Some(copy.clone());
        let filtered = Some((copy.clone(), header.len() as u64));
        self.versions.insert(number, Edited { header, is_by_submitter: true, blob, filtered });
        Some(number)
    }

    /// Returns the filter's copy from which a version descends.
    pub(crate) fn filtered(&self, version: Version) -> Option<&NewBlob> {
        self.get(version)?.filtered.as_ref().map(|(copy, _)| copy)
    }

    fn get(&self, version: Version) -> Option<&Edited> {
        self.versions.get(&version?)
    }

    pub(crate) fn header(&self, version: Version) -> Option<Arc<[u8]>> {
        self.get(version).map(|edited| Arc::clone(&edited.header))
    }

    pub(crate) fn blob(&self, version: Version) -> Option<&NewBlob> {
        self.get(version)?.blob.as_ref()
    }

    /// Returns whether the submitter of the message answers for all of this version.
    pub(crate) fn is_by_submitter(&self, version: Version) -> bool {
        self.get(version).is_none_or(|edited| edited.is_by_submitter)
    }

    pub(crate) fn received_by(&self, account: AccountId) -> Version {
        self.received.get(&account).copied().flatten()
    }

    pub(crate) fn of_copy(&self, account: AccountId, copy: u32) -> Version {
        self.copies.get(&(account, copy)).copied().unwrap_or_else(|| self.received_by(account))
    }

    pub(crate) fn of_queued(&self, recipient: &NewRecipient) -> Version {
        match (recipient.local, &recipient.local_action) {
            (Some(account), Some(LocalAction::File(filing))) => self.of_copy(account, filing.copy),
            (Some(account), _) => self.of_copy(account, 0),
            (None, _) => self.addresses.get(&recipient.address).copied().flatten(),
        }
    }

    /// Makes the blob of each version: its header, and `message` from the offset `body_start`.
    pub(crate) async fn make_blobs(&mut self, store: &Store, message: &NewBlob, body_start: u64) {
        for edited in self.versions.values_mut() {
            if edited.blob.is_some() {
                continue;
            }
            estafette_node::admission::pace().await;
            let (message, body_start) =
                edited.filtered.as_ref().map_or((message, body_start), |(copy, start)| (copy, *start));
            let header = Bytes::copy_from_slice(&edited.header);
            let made = if message.memory_bytes() as u64 >= message.len() {
                let body = message.read(body_start..message.len()).map_err(Error::from);
                body.map(|body| NewBlob::of([header].into_iter().chain(body).collect()))
            } else {
                let target = store.clone();
                let message = message.clone();
                spooling(store, move || spool_from(&target, header, &message, body_start)?.finish()).await
            };
            if let Err(error) = &made {
                tracing::warn!(%error, "cannot store a Sieve header edit; it is ignored");
            }
            edited.blob = made.ok();
        }
    }
}

/// Starts a spool with `header`, and with `message` from the offset `body_start`. This call blocks.
pub(crate) fn spool_from(
    store: &Store,
    header: Bytes,
    message: &NewBlob,
    body_start: u64,
) -> Result<Spool, Error> {
    let mut spool = Spool::new(store)?;
    spool.push(&[header])?;
    for start in (body_start..message.len()).step_by(COPY_BYTES) {
        spool.push(&message.read(start..start + COPY_BYTES as u64)?)?;
    }
    Ok(spool)
}

/// Groups items by version, and keeps their order within each group.
pub(crate) fn by_version<T>(items: Vec<T>, version: impl Fn(&T) -> Version) -> BTreeMap<Version, Vec<T>> {
    let mut groups: BTreeMap<Version, Vec<T>> = BTreeMap::new();
    for item in items {
        groups.entry(version(&item)).or_default().push(item);
    }
    groups
}

/// Returns whether an account may pass on a message with the header `edited` in place of `received`.
/// As in a submission, it may name only itself as an originator, and may add no authentication result.
/// Under the name of another author it may only annotate, because the recipient trusts that name.
pub(crate) fn may_pass_on(directory: &Directory, account: AccountId, received: &[u8], edited: &[u8]) -> bool {
    let added = |name: &'static str| {
        let known: HashSet<&[u8]> = field_values(received, name).collect();
        field_values(edited, name).filter(move |value| !known.contains(value))
    };
    let is_own = |address: &String| {
        Address::parse(address).is_ok_and(|address| directory.may_send_as(account, &address))
    };
    let names_self =
        |value: &[u8]| estafette_message::originators(value).is_some_and(|all| all.iter().all(is_own));
    let is_author =
        field_values(edited, "From").next().is_some() && field_values(edited, "From").all(names_self);
    (is_author || without_annotations(received).eq(without_annotations(edited)))
        && ORIGINATOR_FIELDS.into_iter().flat_map(added).all(names_self)
        && RESULT_FIELDS.into_iter().flat_map(added).next().is_none()
}

/// Returns the name and the value of each field that is no annotation.
fn without_annotations(header: &[u8]) -> impl Iterator<Item = (&[u8], &[u8])> {
    let has_prefix = |name: &[u8], prefix: &[u8]| {
        name.get(..prefix.len()).is_some_and(|start| start.eq_ignore_ascii_case(prefix))
    };
    fields(header)
        .map(|field| (field.name(), field.value()))
        .filter(move |(name, _)| !ANNOTATION_PREFIXES.iter().any(|prefix| has_prefix(name, prefix)))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn header(number: u32) -> Arc<[u8]> {
        format!("X-A: {number}\r\n\r\n").into_bytes().into()
    }

    #[test]
    fn versions_are_shared_and_bounded() {
        let mut edits = Edits::default();
        let made: Vec<Version> =
            (0..=VERSIONS_MAX).map(|number| edits.add(None, &header(number), false, 1000)).collect();
        assert_eq!(
            (made[1], made.last(), edits.add(None, &header(1), false, 1000)),
            (Some(1), Some(&None), Some(1))
        );
        let mut large = Edits::default();
        let made = [0, 1].map(|number| large.add(None, &header(number), false, 2 * VERSIONS_MAX_BYTES));
        assert_eq!(made, [Some(0), None]);
    }

    #[test]
    fn the_submitter_does_not_answer_for_the_edits_of_others() {
        let mut edits = Edits::default();
        let own = edits.add(None, &header(1), true, 0);
        let other = edits.add(None, &header(1), false, 0);
        let both = edits.add(other, &header(2), true, 0);
        assert_eq!(
            [None, own, other, both].map(|version| edits.is_by_submitter(version)),
            [true, true, false, false]
        );
    }
}
