//! The lists of the spam filter. Each entry is a row of its own, so that a change writes only the
//! entries that it names (decision 142).
//!
//! Invariant: version 0.1.0 kept the lists in the row of their policy. Such a list stays in effect until
//! the first change of the policy under [`crate::FORMAT_V0_2`] moves its entries to rows.

use crate::policy::filter::{FilterPolicy, FilterScope};
use crate::store::references::{IdMap, References};
use crate::store::table::{Key, Memory};
use crate::store::tables::Directory;
use estafette_record::{Decode, Encode};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Deref;
use std::sync::LazyLock;

static NO_ENTRIES: BTreeSet<String> = BTreeSet::new();
static NO_SETTINGS: LazyLock<FilterPolicy> = LazyLock::new(FilterPolicy::default);

/// One of the lists of a policy.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
#[cbor(index_only)]
pub(crate) enum FilterList {
    #[n(0)] Allow,
    #[n(1)] Deny,
    #[n(2)] NoWarning,
}

impl FilterList {
    pub(crate) const ALL: [FilterList; 3] = [FilterList::Allow, FilterList::Deny, FilterList::NoWarning];
}

/// An entry of a list. It is the key of a row that has no value.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub(crate) struct FilterEntry {
    #[n(0)] pub(crate) scope: FilterScope,
    #[n(1)] pub(crate) list: FilterList,
    #[n(2)] pub(crate) text: String,
}

impl Key for FilterEntry {
    fn append(&self, key: &mut Vec<u8>) {
        estafette_record::encode_into(self, key);
    }

    fn from_key(bytes: &[u8]) -> Option<FilterEntry> {
        estafette_record::decode(bytes).ok()
    }
}

impl References for FilterEntry {
    fn translate(&mut self, ids: &dyn IdMap) -> bool {
        self.scope.translate(ids)
    }
}

/// The entries that have rows of their own, by list. No list in it is empty.
#[derive(Debug, Default, PartialEq)]
pub(crate) struct FilterEntries(BTreeMap<(FilterScope, FilterList), BTreeSet<String>>);

impl FilterEntries {
    fn list(&self, scope: FilterScope, list: FilterList) -> &BTreeSet<String> {
        self.0.get(&(scope, list)).unwrap_or(&NO_ENTRIES)
    }

    /// The entries of all lists of a scope.
    pub(crate) fn of(&self, scope: FilterScope) -> impl Iterator<Item = FilterEntry> {
        FilterList::ALL.into_iter().flat_map(move |list| {
            self.list(scope, list).iter().map(move |text| FilterEntry { scope, list, text: text.clone() })
        })
    }
}

impl Memory<FilterEntry, ()> for FilterEntries {
    fn has(&self, entry: &FilterEntry) -> bool {
        self.list(entry.scope, entry.list).contains(&entry.text)
    }

    fn read(&self, entry: &FilterEntry) -> Option<()> {
        self.has(entry).then_some(())
    }

    fn write(&mut self, entry: FilterEntry, (): (), _: &[u8]) {
        self.0.entry((entry.scope, entry.list)).or_default().insert(entry.text);
    }

    fn erase(&mut self, entry: &FilterEntry) {
        let key = (entry.scope, entry.list);
        let Some(list) = self.0.get_mut(&key) else { return };
        list.remove(&entry.text);
        if list.is_empty() {
            self.0.remove(&key);
        }
    }
}

impl FilterPolicy {
    /// A list as the row of the policy holds it.
    pub(crate) fn inline_list(&mut self, list: FilterList) -> &mut BTreeSet<String> {
        match list {
            FilterList::Allow => &mut self.inline_allow,
            FilterList::Deny => &mut self.inline_deny,
            FilterList::NoWarning => &mut self.inline_no_warning,
        }
    }
}

/// The settings and the lists of one scope. It dereferences to the settings.
#[derive(Clone, Copy, Debug)]
pub struct PolicyView<'a> {
    /// Everything but the lists.
    pub settings: &'a FilterPolicy,
    /// The allowlist: sender addresses, domains and patterns with `*`.
    pub allow: &'a BTreeSet<String>,
    /// The denylist, in the same form.
    pub deny: &'a BTreeSet<String>,
    /// The senders whose authenticated mail gets no impersonation warning, in the same form.
    pub no_warning: &'a BTreeSet<String>,
}

impl Default for PolicyView<'_> {
    fn default() -> Self {
        PolicyView { settings: &NO_SETTINGS, allow: &NO_ENTRIES, deny: &NO_ENTRIES, no_warning: &NO_ENTRIES }
    }
}

impl Deref for PolicyView<'_> {
    type Target = FilterPolicy;

    fn deref(&self) -> &FilterPolicy {
        self.settings
    }
}

impl<'a> PolicyView<'a> {
    pub(crate) fn list(self, list: FilterList) -> &'a BTreeSet<String> {
        match list {
            FilterList::Allow => self.allow,
            FilterList::Deny => self.deny,
            FilterList::NoWarning => self.no_warning,
        }
    }
}

impl Directory {
    /// The filter policy that is set at exactly this scope; `None` if it has no setting and no entry.
    pub fn filter_policy<'a>(&'a self, scope: FilterScope) -> Option<PolicyView<'a>> {
        let stored: Option<&FilterPolicy> = self.filters.get(&scope).map(AsRef::as_ref);
        let settings = stored.unwrap_or(&NO_SETTINGS);
        let in_effect = |inline: &'a BTreeSet<String>, list| {
            if inline.is_empty() { self.filter_entries.list(scope, list) } else { inline }
        };
        let view = PolicyView {
            settings,
            allow: in_effect(&settings.inline_allow, FilterList::Allow),
            deny: in_effect(&settings.inline_deny, FilterList::Deny),
            no_warning: in_effect(&settings.inline_no_warning, FilterList::NoWarning),
        };
        let has_entries = FilterList::ALL.into_iter().any(|list| !view.list(list).is_empty());
        (stored.is_some() || has_entries).then_some(view)
    }
}
