//! Lists the folders of the old server, and applies the rules that choose and name them.

use super::connection::quote;
use super::response::Value;
use super::{Client, Status, data, status_command, status_of};
use crate::Error;
use bytes::Bytes;
use estafette_directory::{FolderRules, ImapSource};
use estafette_imap::codec::utf7;
use estafette_mailbox::{MAILBOXES_MAX, MailboxName, SUBSCRIPTIONS_MAX, SpecialUse};
use estafette_mailfile::names;
use estafette_types::FolderNaming;
use std::collections::{BTreeMap, BTreeSet};

/// The longest name of a folder, in bytes as the server sends it.
const NAME_MAX_BYTES: usize = 2048;
/// The most characters of a name in the progress, which every node keeps in memory.
const SHOWN_MAX_CHARS: usize = 200;
/// The most namespaces that are heeded.
const NAMESPACES_MAX: usize = 64;
/// The most folders whose counters are requested at once.
const PIPELINED_MAX: usize = 32;
/// The namespaces by which Courier is recognized.
const COURIER_PREFIXES: [&str; 2] = ["#shared.", "shared."];
/// The identifiers that Dovecot and Courier put into the ACL of a folder that is not shared.
const DEFAULT_IDENTIFIERS: [&str; 2] = ["owner", "administrators"];

/// A folder of the old server.
#[derive(Debug)]
pub(crate) struct Folder {
    /// The name as the server sends it.
    pub(crate) raw: Bytes,
    /// The name for people, even if it is no valid mailbox name.
    pub(crate) shown: String,
    /// The name of the mailbox before Unicode normalization.
    pub(crate) path: String,
    /// The mailbox, or the reason why the folder cannot have one.
    pub(crate) name: Result<MailboxName, String>,
    /// The counters, or the reason why they are unknown.
    pub(crate) status: Result<Status, String>,
    pub(crate) special_use: Option<SpecialUse>,
    pub(crate) subscribed: bool,
    /// Whether another folder is copied into the same mailbox, so that not all UIDs can be kept.
    pub(crate) is_merged: bool,
    /// Courier stores the UIDVALIDITY and the UIDs that it reports only at a `SELECT`.
    pub(super) needs_select: bool,
}

/// The folders of an account.
#[derive(Default)]
pub(crate) struct Survey {
    /// The folders that are copied: INBOX first, and parents before their children.
    pub(crate) folders: Vec<Folder>,
    /// The folders that are excluded or in another namespace. Only INBOX has its counters.
    pub(crate) omitted: Vec<Folder>,
    /// The shown names of the omitted folders that no rule excludes, and that are not another user's.
    pub(crate) overlooked: Vec<String>,
    /// The separator and the prefix of the namespace of INBOX.
    pub(crate) naming: FolderNaming,
    /// The names in the rules that match nothing.
    pub(crate) unused: Vec<String>,
}

/// A `LIST` or `LSUB` response.
struct Name {
    raw: Bytes,
    separator: Option<char>,
    is_selectable: bool,
    special_use: Option<SpecialUse>,
}

/// What the rules make of a folder.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Choice {
    Copied,
    /// A rule excludes it, or it belongs to another user.
    Excluded,
    /// It is in a namespace that no rule names.
    Overlooked,
}

/// The responses that describe the folders.
#[derive(Default)]
struct Listing {
    /// The prefix of the namespace of INBOX, and those of all namespaces (RFC 2342).
    personal: String,
    prefixes: Vec<String>,
    /// The prefixes of the namespaces of other users, whose folders are copied with their own accounts.
    other_users: Vec<String>,
    names: BTreeMap<Bytes, Name>,
    /// `None` in IMAP4rev2, which has no `LSUB`.
    subscribed: Option<BTreeSet<Bytes>>,
}

fn decode(raw: &[u8]) -> String {
    utf7::decode(raw).unwrap_or_else(|| String::from_utf8_lossy(raw).into_owned())
}

/// Whether `text` matches a pattern in which `*` stands for any text.
fn matches(pattern: &str, text: &str) -> bool {
    let mut parts = pattern.split('*');
    let rest = parts.next().and_then(|first| text.strip_prefix(first));
    let Some(last) = parts.next_back() else { return rest == Some("") };
    let rest = rest.and_then(|rest| parts.try_fold(rest, |rest, part| Some(rest.split_once(part)?.1)));
    rest.is_some_and(|rest| rest.ends_with(last))
}

/// Writes a name with `/` between its levels, and without the prefix of the personal namespace.
fn path_of(name: &str, separator: Option<char>, prefix: &str) -> String {
    let name = name.strip_prefix(prefix).filter(|rest| !rest.is_empty()).unwrap_or(name);
    let naming = separator.and_then(|separator| FolderNaming::new(separator, "").ok());
    let stored = |level: &str| match &naming {
        Some(naming) => naming.stored_level(level),
        None => level.replace('/', "_"),
    };
    name.split(|c| Some(c) == separator).map(stored).collect::<Vec<_>>().join("/")
}

/// Whether the identifiers and rights of an `ACL` response (RFC 4314 §3.6) let another user read. The
/// master user does not count, because it often gets its rights only for the copy.
fn is_shared(entries: &[Value], login: &str, master: Option<&str>) -> bool {
    let is_short_for = |name: &str, address: &str| {
        address.split_once('@').is_some_and(|(local, _)| local.eq_ignore_ascii_case(name))
    };
    let mut has_owner = false;
    let mut rights_of_others = Vec::new();
    for entry in entries.chunks(2) {
        let [identifier, rights] = entry else { continue };
        let name = identifier.text().unwrap_or_default();
        let rights = rights.text().unwrap_or_default();
        let is_named = |login: &str| {
            name.eq_ignore_ascii_case(login) || is_short_for(name, login) || is_short_for(login, name)
        };
        if is_named(login) || DEFAULT_IDENTIFIERS.contains(&name) {
            has_owner = true;
        } else if rights.contains('r') && !name.starts_with('-') && !master.is_some_and(is_named) {
            rights_of_others.push(rights);
        }
    }
    match rights_of_others.as_slice() {
        [] => false,
        // The list may name the owner otherwise than the login does, as by an address for a username.
        [rights] => has_owner || !rights.contains('a'),
        _ => true,
    }
}

impl Name {
    fn of(values: &[Value]) -> Option<Name> {
        let [attributes, separator, name, ..] = values else { return None };
        let has = |attribute: &str| attributes.items().iter().any(|one| one.is(attribute));
        let separator = separator.text().filter(|_| !separator.is("NIL"));
        Some(Name {
            raw: Bytes::copy_from_slice(name.bytes().filter(|name| name.len() <= NAME_MAX_BYTES)?),
            separator: separator.and_then(|text| text.chars().next()),
            is_selectable: !has("\\Noselect") && !has("\\NonExistent"),
            special_use: SpecialUse::ALL.into_iter().find(|one| has(one.attribute())),
        })
    }
}

impl Folder {
    pub(crate) fn is_inbox(&self) -> bool {
        self.raw.eq_ignore_ascii_case(b"INBOX")
    }

    /// The mailbox and the counters, or the reason why the folder cannot be copied.
    pub(crate) fn state(&self) -> Result<(&MailboxName, &Status), &String> {
        Ok((self.name.as_ref()?, self.status.as_ref()?))
    }
}

impl Listing {
    fn set_namespaces(&mut self, kinds: &[Value]) {
        let prefixes = |kind: &Value| -> Vec<String> {
            kind.items().iter().filter_map(|one| Some(decode(one.items().first()?.bytes()?))).collect()
        };
        let personal = kinds.first().map(prefixes).unwrap_or_default();
        let usual = personal.iter().find(|prefix| prefix.is_empty() || prefix.starts_with("INBOX"));
        self.personal = usual.or(personal.first()).cloned().unwrap_or_default();
        self.prefixes = kinds.iter().flat_map(prefixes).take(NAMESPACES_MAX).collect();
        self.other_users = kinds.get(1).into_iter().flat_map(prefixes).take(NAMESPACES_MAX).collect();
    }

    /// Returns the path of a folder here, and whether it is copied. Adds the rules that match to `used`.
    fn place<'r>(
        &self,
        name: &Name,
        rules: &'r FolderRules,
        used: &mut BTreeSet<&'r str>,
    ) -> (String, Choice) {
        let text = decode(&name.raw);
        let separator = name.separator.map(String::from).unwrap_or_default();
        let path = path_of(&text, name.separator, &self.personal);
        let whole = format!("{text}{separator}");
        let containing = self.prefixes.iter().filter(|prefix| whole.starts_with(prefix.as_str()));
        let prefix = containing.max_by_key(|prefix| prefix.len()).unwrap_or(&self.personal);
        let bare = prefix.strip_suffix(separator.as_str()).unwrap_or(prefix);
        let requested = rules.namespaces.iter().find(|one| *one == prefix || *one == bare);
        used.extend(requested.map(String::as_str));
        let is_wanted = *prefix == self.personal || requested.is_some() || text.eq_ignore_ascii_case("INBOX");
        let mut choice = if is_wanted {
            Choice::Copied
        } else if self.other_users.contains(prefix) {
            Choice::Excluded
        } else {
            Choice::Overlooked
        };
        let forms = |rule: &str| [rule.to_owned(), path_of(rule, name.separator, &self.personal)];
        for rule in &rules.exclude {
            if forms(rule).iter().any(|one| matches(one, &path) || matches(&format!("{one}/*"), &path)) {
                used.insert(rule.as_str());
                choice = Choice::Excluded;
            }
        }
        for rule in rules.map.iter().filter(|_| choice == Choice::Copied) {
            let mut rests = forms(&rule.from).into_iter().filter_map(|from| path.strip_prefix(from.as_str()));
            if let Some(rest) = rests.find(|rest| rest.is_empty() || rest.starts_with('/')) {
                used.insert(rule.from.as_str());
                return (format!("{}{rest}", rule.to), choice);
            }
        }
        (path, choice)
    }

    fn survey(&self, rules: &FolderRules) -> Survey {
        let mut survey = Survey::default();
        let mut used = BTreeSet::new();
        let needs_select = COURIER_PREFIXES.iter().all(|one| self.prefixes.iter().any(|has| has == one));
        for name in self.names.values().filter(|name| name.is_selectable) {
            let (path, choice) = self.place(name, rules, &mut used);
            let is_inbox = name.raw.eq_ignore_ascii_case(b"INBOX");
            if let Some(separator) = name.separator.filter(|_| is_inbox) {
                survey.naming = FolderNaming::new(separator, &self.personal).unwrap_or_default();
            }
            let shown: String = path.replace(char::is_control, "?").chars().take(SHOWN_MAX_CHARS).collect();
            if choice == Choice::Overlooked {
                survey.overlooked.push(shown.clone());
            }
            let list = if choice == Choice::Copied { &mut survey.folders } else { &mut survey.omitted };
            list.push(Folder {
                raw: name.raw.clone(),
                shown,
                name: MailboxName::parse(&path).map_err(|error| format!("{error}; rename or map the folder")),
                status: Err("the old server has sent no UIDVALIDITY or UIDNEXT".to_owned()),
                special_use: name.special_use,
                subscribed: is_inbox || self.subscribed.as_ref().is_none_or(|all| all.contains(&name.raw)),
                is_merged: false,
                needs_select,
                path,
            });
        }
        let named =
            rules.exclude.iter().chain(&rules.namespaces).chain(rules.map.iter().map(|one| &one.from));
        survey.unused = named.filter(|name| !used.contains(name.as_str())).cloned().collect();
        survey.folders.sort_by_cached_key(|folder| (!folder.is_inbox(), folder.shown.clone()));
        let mut all = BTreeMap::<String, usize>::new();
        for name in survey.folders.iter().flat_map(|folder| &folder.name) {
            *all.entry(name.to_string()).or_default() += 1;
        }
        for folder in &mut survey.folders {
            folder.is_merged = folder.name.as_ref().is_ok_and(|name| all.get(name.as_str()) > Some(&1));
            let customary = names::special_name(&folder.shown);
            let named = SpecialUse::ALL.into_iter().find(|one| Some(one.default_name()) == customary);
            // A folder with the default name has the first claim.
            folder.special_use = folder.special_use.or(named).filter(|special_use| {
                special_use.default_name() == folder.shown || !all.contains_key(special_use.default_name())
            });
        }
        survey
    }
}

impl Client {
    async fn listing(&mut self, rules: &FolderRules) -> Result<Listing, Error> {
        let mut commands = ["LSUB \"\" \"*\"", "LIST \"\" \"*\"", "NAMESPACE"].map(Vec::from).to_vec();
        // A server may list a namespace only if the pattern names it.
        for prefix in rules.namespaces.iter().filter(|prefix| prefix.is_ascii()) {
            commands.push([b"LIST \"\" ", &quote(format!("{prefix}*").as_bytes())[..]].concat());
        }
        self.send(&commands).await?;
        let mut listing = Listing::default();
        let mut subscribed = BTreeSet::new();
        let mut receive = |response| {
            let name = |values: &[Value]| Name::of(values).ok_or(Error::Protocol("a malformed folder name"));
            if let Some(values) = data(&response, "LIST") {
                let name = name(values)?;
                listing.names.insert(name.raw.clone(), name);
            } else if let Some(values) = data(&response, "LSUB") {
                subscribed.insert(name(values)?.raw);
            } else if let Some(kinds) = data(&response, "NAMESPACE") {
                listing.set_namespaces(kinds);
            }
            let is_over =
                listing.names.len() > MAILBOXES_MAX as usize || subscribed.len() > SUBSCRIPTIONS_MAX;
            if is_over { Err(Error::Protocol("too many folders")) } else { Ok(()) }
        };
        let mut rejections = self.finish(&mut receive).await?.into_iter();
        listing.subscribed = rejections.next().flatten().is_none().then_some(subscribed);
        rejections.next().flatten().map_or(Ok(listing), |text| Err(Error::Rejected(text)))
    }

    /// Lists the folders, with the counters of those that are copied.
    pub(super) async fn survey(&mut self, rules: &FolderRules) -> Result<Survey, Error> {
        let mut survey = self.listing(rules).await?.survey(rules);
        let mut counted: Vec<&mut Folder> = survey.folders.iter_mut().collect();
        counted.extend(survey.omitted.iter_mut().find(|folder| folder.is_inbox()));
        self.count(counted).await?;
        Ok(survey)
    }

    /// Returns the shown names of the folders that other users may read, as far as the server tells.
    pub(super) async fn shared(
        &mut self,
        folders: &[Folder],
        source: &ImapSource,
    ) -> Result<Vec<String>, Error> {
        // A server may end the connection after many unknown commands.
        let mut has_acl = false;
        let mut receive = |response| {
            has_acl |= data(&response, "CAPABILITY").is_some_and(|all| all.iter().any(|one| one.is("ACL")));
            Ok(())
        };
        self.send(&[b"CAPABILITY".to_vec()]).await?;
        self.finish(&mut receive).await?;
        let asked: Vec<&Folder> = folders.iter().filter(|folder| has_acl && folder.state().is_ok()).collect();
        let mut shared = BTreeSet::new();
        for group in asked.chunks(PIPELINED_MAX) {
            let commands: Vec<Vec<u8>> =
                group.iter().map(|folder| [b"GETACL ", &quote(&folder.raw)[..]].concat()).collect();
            self.send(&commands).await?;
            let mut receive = |response| {
                if let Some([name, entries @ ..]) = data(&response, "ACL")
                    && let Some(folder) = group.iter().find(|folder| name.bytes() == Some(&folder.raw))
                    && is_shared(entries, &source.login, source.master.as_deref())
                {
                    shared.insert(folder.shown.clone());
                }
                Ok(())
            };
            self.finish(&mut receive).await?;
        }
        Ok(shared.into_iter().collect())
    }

    /// Asks for a `STATUS` item that the server may not know, and returns the values that it sends.
    pub(super) async fn status_items(
        &mut self,
        folders: &[&Folder],
        item: &str,
    ) -> Result<Vec<String>, Error> {
        // A server may end the connection after many invalid commands, so the first is sent alone.
        let (first, rest) = folders.split_at(folders.len().min(1));
        let mut values = Vec::new();
        for group in first.chunks(1).chain(rest.chunks(PIPELINED_MAX)) {
            let command = |folder: &&Folder| {
                [b"STATUS ", &quote(&folder.raw)[..], b" (", item.as_bytes(), b")"].concat()
            };
            self.send(&group.iter().map(command).collect::<Vec<_>>()).await?;
            let mut receive = |response| {
                if let Some([_, items]) = data(&response, "STATUS")
                    && values.len() < folders.len()
                {
                    values.extend(
                        items.get(item).and_then(Value::text).map(|text| format!("{text:.SHOWN_MAX_CHARS$}")),
                    );
                }
                Ok(())
            };
            if self.finish(&mut receive).await?.iter().any(Option::is_some) {
                break;
            }
        }
        Ok(values)
    }

    /// Reads the counters of folders.
    pub(super) async fn count(&mut self, mut folders: Vec<&mut Folder>) -> Result<(), Error> {
        folders.retain(|folder| !folder.raw.iter().any(u8::is_ascii_control));
        for group in folders.chunks_mut(PIPELINED_MAX) {
            // A response may spell a name differently, and then only its request tells the folder.
            for position in self.count_group(group).await? {
                self.count_group(group.get_mut(position..=position).unwrap_or_default()).await?;
            }
        }
        Ok(())
    }

    /// Returns the positions of the folders that have got neither their counters nor a rejection.
    async fn count_group(&mut self, group: &mut [&mut Folder]) -> Result<Vec<usize>, Error> {
        let mut commands = Vec::new();
        commands.extend(group.iter().filter(|folder| folder.needs_select).map(|one| one.open_command()));
        let opened = commands.len();
        let is_alone = group.len() == 1;
        commands.extend(group.iter().map(|folder| status_command(&folder.raw)));
        self.send(&commands).await?;
        let mut receive = |response| {
            if let Some((name, status)) = status_of(&response)
                && let Some(folder) = group.iter_mut().find(|folder| is_alone || folder.raw == *name)
            {
                folder.status = Ok(status);
            }
            Ok(())
        };
        let rejections = self.finish(&mut receive).await?.into_iter().skip(opened);
        let mut unanswered = Vec::new();
        for (position, (folder, rejection)) in group.iter_mut().zip(rejections).enumerate() {
            match rejection {
                Some(text) => folder.status = Err(Error::Rejected(text).to_string()),
                None => unanswered.extend(folder.status.is_err().then_some(position)),
            }
        }
        Ok(unanswered)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_folder_is_shared_if_another_user_may_read_it() {
        let check = |acl: &'static str| {
            let entries: Vec<Value> = acl.split(' ').map(|word| Value::Atom(word.into())).collect();
            is_shared(&entries, "jane@example.org", Some("master"))
        };
        for acl in
            ["jane lra", "Jane@example.org lra anyone p -joe r", "owner lra administrators lra", "master lr"]
        {
            assert!(!check(acl), "{acl}");
        }
        assert!(!check("j.doe@example.org lra"));
        for acl in
            ["jane lra joe lr", "jane lra joe lra", "j.doe lra joe lra", "anyone lr", "jane@example.net lr"]
        {
            assert!(check(acl), "{acl}");
        }
    }

    #[test]
    fn an_asterisk_stands_for_any_text() {
        for pattern in ["abcab", "*", "a*", "*b", "a*c*b", "ab**cab"] {
            assert!(matches(pattern, "abcab"), "{pattern}");
        }
        for pattern in ["", "ab", "b*", "*a", "abc*cab", "*c*c*"] {
            assert!(!matches(pattern, "abcab"), "{pattern}");
        }
    }
}
