//! Keeps a destination for each address that the Sieve scripts of an account redirect to or notify.
//!
//! Invariants:
//! - The script is the user's text, and is never rewritten or refused for an address.
//! - An address keeps its destination for as long as a script that can run has it.
//! - The addresses are found without the parser, whose result may differ between versions.

use crate::account::forwards::forwarding_scripts;
use crate::command::Change;
use crate::decide::{Draft, Write};
use crate::model::Destination;
use crate::policy::rights::account_of;
use crate::store::references::{IdMap, References};
use crate::store::tables::{Directory, Record, RecordName};
use estafette_types::{AccountId, Address};
use std::collections::BTreeMap;

/// The most redirects of one account that are bound.
const REDIRECTS_MAX: usize = 1_000;

/// The destination of each address as the script spells it; `None` after the purge of its account.
pub(crate) type Redirects = BTreeMap<Address, Option<Destination>>;

pub(crate) fn translate(redirects: &mut Redirects, ids: &dyn IdMap) -> bool {
    redirects.values_mut().all(|to| to.translate(ids))
}

/// The literal addresses of redirects and notifications, outside of comment lines.
pub(crate) fn addresses(script: &str) -> Vec<Address> {
    let code: String = script.lines().filter(|line| !line.trim_start().starts_with('#')).collect();
    let code = code.replace(r"\\", "").replace(r#"\""#, "");
    let pairs = code.split('"').zip(code.split('"').skip(1));
    let mut found = Vec::new();
    let mut last_option = None;
    for (place, (before, text)) in pairs.enumerate() {
        let before = before.trim_start().to_ascii_lowercase();
        // The `notify` of draft-martin-sieve-notify-01 lists its recipients after `:options`.
        let continues = before.starts_with(',') && last_option.is_some_and(|last: usize| last + 2 == place);
        let is_option = continues || before.contains(":options");
        if is_option {
            last_option = Some(place);
        }
        match text.split_once(':').filter(|(scheme, _)| scheme.eq_ignore_ascii_case("mailto")) {
            Some((_, uri)) => found.extend(mailto_recipients(uri)),
            None if is_option || before.contains("redirect") => found.extend(literal(text)),
            None => {}
        }
    }
    found.truncate(REDIRECTS_MAX);
    found
}

/// The address in `text`, which may have a display name; `None` if it is computed from variables.
fn literal(text: &str) -> Option<Address> {
    let to = text.rsplit_once('<').and_then(|(_, rest)| rest.split('>').next()).unwrap_or(text);
    Address::parse(to.trim()).ok().filter(|_| !to.contains("${"))
}

/// The recipients of a `mailto` URI without its scheme (RFC 6068 §2).
fn mailto_recipients(uri: &str) -> Vec<Address> {
    let (path, query) = uri.split_once('?').unwrap_or((uri, ""));
    let fields = query.split('&').filter_map(|field| field.split_once('='));
    let lists =
        fields.filter(|(name, _)| matches!(unescaped(name).to_ascii_lowercase().as_str(), "to" | "cc"));
    let lists: Vec<String> = lists.map(|(_, list)| list).chain([path]).map(unescaped).collect();
    lists.iter().flat_map(|list| list.split(',')).filter_map(literal).collect()
}

/// Decodes percent-encoding (RFC 3986 §2.1). A malformed escape stays as it is.
fn unescaped(text: &str) -> String {
    let mut parts = text.split('%');
    let mut bytes = parts.next().unwrap_or_default().as_bytes().to_vec();
    for part in parts {
        let escape = part.split_at_checked(2).and_then(|(code, rest)| Some((hex::decode(code).ok()?, rest)));
        let (byte, rest) = escape.unwrap_or_else(|| (b"%".to_vec(), part));
        bytes.extend(byte.into_iter().chain(rest.bytes()));
    }
    String::from_utf8_lossy(&bytes).into_owned()
}

impl Directory {
    /// The destination of a redirect in an account's script; `None` if its account was purged.
    pub fn redirect_destination(&self, account: AccountId, to: Address) -> Option<Destination> {
        match self.redirects.get(&account).and_then(|all| all.get(&to)) {
            Some(stored) => stored.clone(),
            None => Some(Destination::Address(to)),
        }
    }

    /// The present name of the destination that an account's script spells as `text`.
    pub(crate) fn redirect_name(&self, account: AccountId, text: String) -> String {
        let to = Address::parse(&text).ok().and_then(|to| self.redirect_destination(account, to));
        to.map_or(text, |to| self.destination_name(&to))
    }
}

impl Draft<'_> {
    /// Records the redirects of the scripts that can run after the pending writes. They are bound
    /// afterwards, like any text that names an address of the own customer.
    pub(crate) fn track_redirects(&mut self, change: &Change) {
        let directory = self.directory;
        let Some(id) = account_of(change) else { return };
        let mut rules = None;
        let mut library = None;
        for write in &self.writes {
            match write {
                Write::Put(Record::UserRules(of, new)) if *of == id => rules = Some(Some(new)),
                Write::Remove(RecordName::UserRules(of)) if *of == id => rules = Some(None),
                Write::Put(Record::ScriptLibrary(of, new)) if *of == id => library = Some(Some(new)),
                Write::Remove(RecordName::ScriptLibrary(of)) if *of == id => library = Some(None),
                _ => {}
            }
        }
        if rules.is_none() && library.is_none() {
            return;
        }
        let scripts = forwarding_scripts(
            rules.unwrap_or_else(|| directory.user_rules(id)),
            library.unwrap_or_else(|| directory.libraries.get(&id).map(|old| &**old)),
        );
        let all = scripts.into_iter().flat_map(|(_, script)| addresses(script.text())).take(REDIRECTS_MAX);
        let after: Redirects = all.map(|to| (to.clone(), directory.redirect_destination(id, to))).collect();
        if !after.is_empty() {
            self.put(Record::Redirects(id, after));
        } else if directory.redirects.contains_key(&id) {
            self.remove(RecordName::Redirects(id));
        }
    }
}
