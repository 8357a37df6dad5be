//! Remembers who has made each setting that leads mail to somebody, or lets somebody in. When the role of
//! a delegate or a reseller has ended, or an author's account is taken back, those settings can be listed
//! and revoked (decision 146).
//!
//! Invariants:
//! - Authors follow from the pending writes, so no command can bypass them.
//! - A setting keeps its author when others save its list again, but not when they enter it anew.
//! - An entry counts only while its setting exists, so a removal needs no write here.
//! - Passwords and links have their own record, an [`crate::Issuer`].

mod former;
mod journals;
mod revoke;
pub(crate) mod servers;

pub use former::{LeftSetting, SettingHolder};

use crate::FORMAT_V0_2;
use crate::account::acl::{Grantee, Shared};
use crate::account::forwards::{forwarding_scripts, forwards};
use crate::account::send_as::SenderPattern;
use crate::command::{Actor, Change, Command};
use crate::decide::{Draft, Write};
use crate::hosting::HostingChange;
use crate::login::credentials::{CredentialChange, CredentialEdit};
use crate::model::{CatchAll, Destination, Role};
use crate::policy::permissions::Right;
use crate::resolve::Node;
use crate::store::table::{Indexing, Owner};
use crate::store::tables::{Directory, Record, RecordName};
use estafette_model::ForwardKind;
use estafette_record::{Decode, Encode};
use estafette_types::{AccountId, Address, DomainId};
use std::collections::{BTreeMap, BTreeSet};

/// A setting of an account or an alias, which is its *holder*.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
#[cbor(flat)]
pub(crate) enum Setting {
    /// A destination of the forward, the group, a Bcc list or an auto-reply.
    #[n(0)] Destination(#[n(0)] ForwardKind, #[n(1)] Destination),
    #[n(1)] AliasDestination(#[n(0)] Destination),
    /// An address of a redirect or a notification, as the script spells it.
    #[n(2)] Redirect(#[n(0)] Address),
    /// The digest of the running scripts, which may forward to addresses that they do not spell out.
    #[n(3)] Script(#[n(0)] u64),
    #[n(4)] SendAs(#[n(0)] SenderPattern),
    #[n(5)] Grant(#[n(0)] Shared, #[n(1)] Grantee),
    #[n(6)] RecoveryAddress(#[n(0)] Address),
    /// The binding to an identity provider, by the time of its creation.
    #[n(7)] OpenIdBinding(#[n(0)] u64),
    /// The role of a domain administrator.
    #[n(8)] Administrator,
    /// The holder is a delegate of this domain.
    #[n(9)] Delegate(#[n(0)] DomainId),
    /// The holder is the catch-all of this domain.
    #[n(10)] CatchAll(#[n(0)] DomainId),
}

/// The authors of the settings of one holder. They are no declared references, so that an entry outlasts
/// the purge of its author.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) struct Authors {
    /// The account, or the domain of the alias.
    #[n(0)] pub(crate) owner: Owner,
    #[n(1)] pub(crate) of: BTreeMap<Setting, Author>,
}

/// Who has made a setting.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) struct Author {
    #[n(0)] pub(crate) account: AccountId,
    /// The log time of the change, in milliseconds since the Unix epoch.
    #[n(1)] pub(crate) time_ms: u64,
    /// Whether it has acted as a delegate or a reseller, and not as an administrator or an operator.
    #[n(2)] pub(crate) is_deputy: bool,
}

impl Authors {
    pub(crate) fn index(directory: &mut Directory, holder: &Node, authors: &Authors, step: Indexing) {
        let entries = authors.of.values().map(|author| (author.account, author.time_ms, *holder));
        step.apply(&mut directory.holders_by_author, entries);
    }
}

fn digest(value: &impl Encode<()>) -> u64 {
    let digest = aws_lc_rs::digest::digest(&aws_lc_rs::digest::SHA256, &estafette_record::encode(value));
    digest.as_ref().first_chunk().map_or(0, |bytes| u64::from_be_bytes(*bytes))
}

fn script_digest(
    rules: Option<&crate::UserRules>,
    library: Option<&crate::account::scripts::ScriptLibrary>,
) -> Option<Setting> {
    let texts: Vec<&str> = forwarding_scripts(rules, library).iter().map(|(_, one)| one.text()).collect();
    (!texts.is_empty()).then(|| Setting::Script(digest(&texts)))
}

fn catch_all_node(to: CatchAll) -> Node {
    match to {
        CatchAll::Account(id) => Node::Account(id),
        CatchAll::Alias(id) => Node::Alias(id),
    }
}

/// The settings in a record, each with its holder. Scripts span two records, and are not among them.
fn settings_in(record: &Record) -> Vec<(Node, Setting)> {
    let of = |id: &AccountId, all: Vec<Setting>| -> Vec<(Node, Setting)> {
        all.into_iter().map(|one| (Node::Account(*id), one)).collect()
    };
    let listed = |kind: ForwardKind, to: &Destination| Setting::Destination(kind, to.clone());
    match record {
        Record::Account(id, account) => {
            let lists = forwards(account, None).into_keys().map(|(kind, to)| listed(kind, to));
            let role = (account.role == Role::DomainAdministrator).then_some(Setting::Administrator);
            of(id, lists.chain(role).collect())
        }
        Record::OwnerSettings(id, settings) => {
            let switched_off = settings.paused_forwarding.iter().flat_map(|forward| &forward.to);
            of(id, switched_off.map(|to| listed(ForwardKind::Forward, to)).collect())
        }
        Record::UserRules(id, rules) => {
            let copies = rules.bcc.values().flatten().map(|to| listed(ForwardKind::Bcc, to));
            let replies = rules.responders.values().filter_map(|rule| rule.forward_to.as_ref());
            of(id, copies.chain(replies.map(|to| listed(ForwardKind::AutoReply, to))).collect())
        }
        Record::Redirects(id, all) => of(id, all.keys().cloned().map(Setting::Redirect).collect()),
        Record::SendAs(id, all) => of(id, all.keys().cloned().map(Setting::SendAs).collect()),
        Record::Acl(id, acl) => {
            of(id, acl.grants.keys().map(|(on, to)| Setting::Grant(on.clone(), *to)).collect())
        }
        Record::Credentials(id, all) => {
            of(id, all.recovery_address.iter().cloned().map(Setting::RecoveryAddress).collect())
        }
        Record::OpenIdBinding(id, binding) => of(id, vec![Setting::OpenIdBinding(binding.created_ms)]),
        Record::Alias(id, alias) => {
            let all = alias.destinations.iter().cloned().map(Setting::AliasDestination);
            all.map(|one| (Node::Alias(*id), one)).collect()
        }
        Record::DomainAccess(domain, access) => {
            access.delegates.keys().map(|id| (Node::Account(*id), Setting::Delegate(*domain))).collect()
        }
        Record::Domain(id, domain) => {
            domain.catch_all.iter().map(|to| (catch_all_node(*to), Setting::CatchAll(*id))).collect()
        }
        _ => Vec::new(),
    }
}

impl Directory {
    fn home_of(&self, holder: Node) -> Option<DomainId> {
        match holder {
            Node::Account(id) => self.account(id)?.domain,
            Node::Alias(id) => Some(self.alias(id)?.domain),
        }
    }

    /// Gives a destination the form in which it is stored now. Text may have been bound since.
    fn present_form(&self, home: DomainId, setting: Setting) -> Setting {
        let Some(customer) = self.customer_of_domain(home) else { return setting };
        match setting {
            Setting::Destination(kind, to) => Setting::Destination(kind, self.stored_form(customer, &to)),
            Setting::AliasDestination(to) => Setting::AliasDestination(self.stored_form(customer, &to)),
            other => other,
        }
    }

    /// The settings that a holder has now.
    fn settings_of(&self, holder: Node) -> BTreeSet<Setting> {
        let Some(home) = self.home_of(holder) else { return BTreeSet::new() };
        let mut all = BTreeSet::new();
        let names = match holder {
            Node::Alias(id) => vec![RecordName::Alias(id)],
            Node::Account(id) => {
                all.extend(script_digest(self.user_rules(id), self.libraries.get(&id).map(|one| &**one)));
                let own = [
                    RecordName::Account(id),
                    RecordName::OwnerSettings(id),
                    RecordName::UserRules(id),
                    RecordName::Redirects(id),
                    RecordName::SendAs(id),
                    RecordName::Acl(id),
                    RecordName::Credentials(id),
                    RecordName::OpenIdBinding(id),
                ];
                own.into_iter().chain(self.domains_naming(id).map(RecordName::DomainAccess)).collect()
            }
        };
        for record in names.into_iter().filter_map(|name| self.record(name)) {
            let own = settings_in(&record).into_iter().filter(|(of, _)| *of == holder);
            all.extend(own.map(|(_, setting)| self.present_form(home, setting)));
        }
        let domains = self.plan_family(home).filter_map(|id| self.domain(id));
        let caught = domains.filter(|domain| domain.catch_all.map(catch_all_node) == Some(holder));
        all.extend(caught.map(|domain| Setting::CatchAll(domain.id)));
        all
    }

    /// Whether a setting is the daily work of administrators, and opens no way out of the customer. A
    /// provider has millions of those, so only a deputy is recorded as their author.
    fn is_routine(&self, home: DomainId, setting: &Setting) -> bool {
        match setting {
            Setting::Destination(_, to) | Setting::AliasDestination(to) => self.stays_inside(home, to),
            // It comes from an invitation, whose password has a record of its own.
            Setting::RecoveryAddress(_) => true,
            _ => false,
        }
    }

    /// Whether an account acts in a domain as its reseller, or as a delegate.
    fn is_deputy(&self, id: AccountId, domain: DomainId) -> bool {
        let is_delegate = || self.delegates_of(domain).any(|(delegate, ..)| delegate == id);
        self.reseller_of_domain(domain) == Some(id) || (is_delegate() && !self.administers(id, domain))
    }
}

impl Setting {
    /// The domain in which making this setting takes a right, and that right.
    fn needs(&self, home: DomainId) -> (DomainId, Right) {
        match self {
            Setting::AliasDestination(_) => (home, Right::Aliases),
            Setting::CatchAll(domain) => (*domain, Right::Aliases),
            Setting::Delegate(domain) => (*domain, Right::Accounts),
            _ => (home, Right::Accounts),
        }
    }
}

impl Draft<'_> {
    /// Records the author of the settings that a command adds. It must follow all writes of settings.
    pub(crate) fn track_authors(&mut self, command: &Command) {
        let directory = self.directory;
        // An undo or a restore only brings settings back, and a new domain has only the usual ones.
        let adds_nothing = match &command.change {
            Change::Hosting(change) => !matches!(change, HostingChange::HandOver { .. }),
            change => matches!(change, Change::CreateDomain(_)),
        };
        if directory.format() < FORMAT_V0_2 {
            return;
        }
        self.forget_authors_of_deleted_aliases();
        let author = self.author_of(command).filter(|id| directory.is_staff(*id));
        if adds_nothing {
            return;
        }
        self.track_server_author();
        if author.is_none() && directory.authors.is_empty() {
            return;
        }
        for (holder, written) in self.written_settings() {
            let Some(home) = self.pending_home(holder) else { continue };
            let author = author.filter(|id| Node::Account(*id) != holder);
            let stored = directory.authors.get(&holder);
            let time_ms = self.time_ms;
            let author_of = |setting: &Setting| {
                let account = author?;
                let is_deputy = directory.is_deputy(account, setting.needs(home).0);
                (is_deputy || !directory.is_routine(home, setting)).then_some(Author {
                    account,
                    time_ms,
                    is_deputy,
                })
            };
            if stored.is_none() && written.iter().all(|setting| author_of(setting).is_none()) {
                continue;
            }
            let present = directory.settings_of(holder);
            let known = stored.into_iter().flat_map(|authors| &authors.of);
            let mut of: BTreeMap<Setting, Author> =
                known.map(|(setting, by)| (directory.present_form(home, setting.clone()), *by)).collect();
            // This also forgets the author of a setting that was removed, and is now entered anew.
            of.retain(|setting, _| present.contains(setting));
            for setting in written.into_iter().map(|setting| directory.present_form(home, setting)) {
                if let Some(author) = author_of(&setting).filter(|_| !present.contains(&setting)) {
                    of.insert(setting, author);
                }
            }
            let owner = if let Node::Account(id) = holder { Owner::Account(id) } else { Owner::Domain(home) };
            if of.is_empty() && stored.is_some() {
                self.remove(RecordName::Authors(holder));
            } else if !of.is_empty() && stored.is_none_or(|stored| stored.of != of) {
                self.put(Record::Authors(holder, Authors { owner, of }));
            }
        }
    }

    /// The account that has chosen what a command sets. An invitation acts as the invited account, but its
    /// issuer has chosen the address that becomes the recovery address.
    fn author_of(&self, command: &Command) -> Option<AccountId> {
        if let Change::Credential(CredentialChange::Account(id, edit)) = &command.change
            && let CredentialEdit::UsePasswordLink { digest, .. } = edit
        {
            let link = self.directory.credentials(*id)?.links.iter().find(|link| link.digest == *digest)?;
            return link.issuer.map(|issuer| issuer.account);
        }
        if let Actor::Account(id) = command.actor { Some(id) } else { None }
    }

    /// The settings in the records that a command writes, by holder.
    fn written_settings(&self) -> BTreeMap<Node, Vec<Setting>> {
        let mut all: BTreeMap<Node, Vec<Setting>> = BTreeMap::new();
        let mut library = None;
        for write in &self.writes {
            let Write::Put(record) = write else { continue };
            for (holder, setting) in settings_in(record) {
                all.entry(holder).or_default().push(setting);
            }
            // A change of the scripts writes the library first, and then the active script.
            match record {
                Record::ScriptLibrary(id, new) => library = Some((*id, new)),
                Record::UserRules(id, rules) => {
                    if let Some((_, library)) = library.filter(|(of, _)| of == id) {
                        let script = script_digest(Some(rules), Some(library));
                        all.entry(Node::Account(*id)).or_default().extend(script);
                    }
                }
                _ => {}
            }
        }
        all
    }

    /// The domain of a holder that exists, or that the command creates.
    fn pending_home(&self, holder: Node) -> Option<DomainId> {
        self.directory.home_of(holder).or_else(|| {
            self.writes.iter().find_map(|write| match write {
                Write::Put(Record::Account(id, new)) if holder == Node::Account(*id) => new.domain,
                Write::Put(Record::Alias(id, new)) if holder == Node::Alias(*id) => Some(new.domain),
                _ => None,
            })
        })
    }

    fn forget_authors_of_deleted_aliases(&mut self) {
        let deleted = self.writes.iter().filter_map(|write| match write {
            Write::Remove(RecordName::Alias(id)) => Some(Node::Alias(*id)),
            _ => None,
        });
        let known: Vec<Node> = deleted.filter(|alias| self.directory.authors.contains_key(alias)).collect();
        known.into_iter().for_each(|alias| self.remove(RecordName::Authors(alias)));
    }
}
