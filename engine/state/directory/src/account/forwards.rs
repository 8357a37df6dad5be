//! Lists all settings by which an account passes incoming mail on.
//!
//! Invariant: comparing them parses no Sieve script, because the parser differs between versions and
//! applying a command must not. A script may forward if its text contains the name of such an action.

use crate::account::scripts::ScriptLibrary;
use crate::account::user_rules::{SieveScript, UserRules};
use crate::model::{Account, Destination};
use crate::store::tables::Directory;
use estafette_model::ForwardKind;
use estafette_sieve::Script;
use std::collections::BTreeMap;

/// The destinations of an account, and whether each is switched on.
pub(crate) type Forwards<'a> = BTreeMap<(ForwardKind, &'a Destination), bool>;

pub(crate) fn forwards<'a>(account: &'a Account, rules: Option<&'a UserRules>) -> Forwards<'a> {
    let mut all = Forwards::new();
    let services = account.services;
    let mut add = |kind: ForwardKind, list: &'a [Destination], is_on: bool| {
        for to in list {
            *all.entry((kind, to)).or_default() |= is_on;
        }
    };
    if let Some(forwarding) = &account.forwarding {
        add(ForwardKind::Forward, &forwarding.to, services.forward);
    }
    if let Some(group) = &account.group {
        add(ForwardKind::Group, &group.members, services.group);
    }
    if let Some(rules) = rules {
        for list in rules.bcc.values() {
            add(ForwardKind::Bcc, list, true);
        }
        for rule in rules.responders.values() {
            add(ForwardKind::AutoReply, rule.forward_to.as_slice(), rule.enabled && services.auto_reply);
        }
    }
    all
}

fn mentions(script: &SieveScript, words: &[&str]) -> bool {
    let text = script.text().to_ascii_lowercase();
    words.iter().any(|word| text.contains(word))
}

pub(crate) fn may_forward(script: &SieveScript) -> bool {
    mentions(script, &["redirect", "notify"])
}

/// The scripts that can run, if any of them may forward. The active one has no name.
pub(crate) fn forwarding_scripts<'a>(
    rules: Option<&'a UserRules>,
    library: Option<&'a ScriptLibrary>,
) -> Vec<(&'a str, &'a SieveScript)> {
    let Some(active) = rules.and_then(|rules| rules.rules.as_ref()) else { return Vec::new() };
    let mut all = vec![("", active)];
    if let Some(library) = library.filter(|_| mentions(active, &["include"])) {
        all.extend(library.inactive.iter().map(|(name, script)| (name.as_str(), script)));
    }
    if all.iter().any(|(_, script)| may_forward(script)) { all } else { Vec::new() }
}

impl Directory {
    /// The destinations of an account as text, and whether each is switched on. A Sieve address that is
    /// computed from variables is not listed.
    pub fn forwards_of(&self, account: &Account) -> Vec<(ForwardKind, String, bool)> {
        let rules = self.user_rules(account.id);
        let scripts = forwarding_scripts(rules, self.libraries.get(&account.id).map(|library| &**library));
        let parsed = scripts.into_iter().filter_map(|(_, script)| script.script());
        let redirects = parsed.flat_map(Script::redirects).map(|to| self.redirect_name(account.id, to));
        let mut all: Vec<_> = forwards(account, rules)
            .into_iter()
            .map(|((kind, to), is_on)| (kind, self.destination_name(to), is_on))
            .chain(redirects.map(|to| (ForwardKind::Rule, to, true)))
            .collect();
        all.sort();
        all.dedup();
        all
    }
}
