//! Reads users and groups from an LDAP server.
//!
//! Invariant: a [`Listing`] is complete. Every page of every search has ended with success, and every
//! entry has shown its identifier.

use super::connection::{Connection, Limits};
use super::failure;
use super::message::{self, Entry, Search};
use estafette_directory::{LdapEntry, LdapId, LdapListing};
use estafette_model::{LdapFailure, LdapPreset, LdapProblem, LdapSettings};
use estafette_storage::now_ms;
use std::collections::HashMap;

/// What a server may send for a sync. One message holds all members of a group.
pub(super) const LISTING_LIMITS: Limits = Limits { message: 16 << 20, total: 1 << 30 };
/// The most memory of a listing, in bytes. It suffices for about 250,000 users.
const LISTING_MAX_BYTES: usize = 128 << 20;
/// The memory of an entry and of an address beyond their texts, and that of a member, in bytes.
const ENTRY_BYTES: usize = 300;
const ADDRESS_BYTES: usize = 100;
const MEMBER_BYTES: usize = 24;
/// The entries of one page. OpenLDAP allows 500 by default, and Windows 1,000.
const PAGE_ENTRIES: u32 = 500;
/// Windows returns at most this many values of an attribute at once.
const RANGE_VALUES: usize = 1_500;
const RANGE_PREFIX: &str = "member;range=";
/// Longer texts are cut. An address of this length is invalid, so a cut one reaches nobody.
const DN_MAX_BYTES: usize = 1_000;
const ADDRESS_MAX_BYTES: usize = 400;
const NAME_MAX_BYTES: usize = 200;
/// The bit of `userAccountControl` that disables an account (MS-ADTS §2.2.16).
const ACCOUNT_DISABLED: i64 = 2;
/// The milliseconds from 1601, when the times of Active Directory begin, to 1970.
const FILETIME_EPOCH_MS: i64 = 11_644_473_600_000;
const DAY_MS: i64 = 24 * 60 * 60 * 1000;

/// A digest of a normalized DN.
type DnDigest = [u8; 16];

/// Converts a value to a line of at most `max` bytes.
pub(super) fn text(value: &[u8], max: usize) -> String {
    let whole = String::from_utf8_lossy(value.get(..max).unwrap_or(value));
    let line = whole.get(..whole.floor_char_boundary(max)).unwrap_or_default().trim();
    if line.contains(char::is_control) { line.replace(char::is_control, " ") } else { line.to_owned() }
}

/// Returns a form of a DN in which two spellings of one name are equal (RFC 4514 §2.4): in lower case,
/// without escapes, and without the spaces around separators.
pub fn normalize_dn(mut dn: &[u8]) -> String {
    let mut plain = Vec::with_capacity(dn.len());
    let mut spaces = 0;
    let mut is_in_value = false;
    let mut is_at_start = true;
    while let [first, rest @ ..] = dn {
        dn = rest;
        let literal = match *first {
            b' ' => {
                spaces += usize::from(!is_at_start);
                continue;
            }
            separator @ (b',' | b'+' | b'=') if separator != b'=' || !is_in_value => {
                plain.extend([0, separator]);
                spaces = 0;
                is_in_value = separator == b'=';
                is_at_start = true;
                continue;
            }
            b'\\' => {
                let pair = rest.get(..2).and_then(hex_byte);
                dn = rest.get(if pair.is_some() { 2 } else { 1 }..).unwrap_or_default();
                pair.or(rest.first().copied()).unwrap_or(b'\\')
            }
            other => other,
        };
        plain.extend(std::iter::repeat_n(b' ', spaces).chain([literal]));
        spaces = 0;
        is_at_start = false;
    }
    String::from_utf8_lossy(&plain).to_lowercase()
}

fn hex_byte(pair: &[u8]) -> Option<u8> {
    let [high, low] = pair else { return None };
    u8::try_from(char::from(*high).to_digit(16)? * 16 + char::from(*low).to_digit(16)?).ok()
}

fn digest(dn: &[u8]) -> DnDigest {
    blake3::hash(normalize_dn(dn).as_bytes()).as_bytes().first_chunk().copied().unwrap_or_default()
}

fn number(entry: &Entry<'_>, attribute: &str) -> Option<i64> {
    std::str::from_utf8(entry.first(attribute)?).ok()?.parse().ok()
}

pub(super) fn id_attribute(preset: LdapPreset) -> &'static str {
    match preset {
        LdapPreset::OpenLdap => "entryUUID",
        LdapPreset::ActiveDirectory => "objectGUID",
    }
}

/// The value of [`id_attribute`] for an identifier.
pub(super) fn id_value(preset: LdapPreset, id: LdapId) -> Vec<u8> {
    if preset == LdapPreset::ActiveDirectory {
        return id.0.to_vec();
    }
    let mut uuid = format!("{:032x}", u128::from_be_bytes(id.0));
    [20, 16, 12, 8].into_iter().for_each(|place| uuid.insert(place, '-'));
    uuid.into_bytes()
}

pub(super) fn id_of(preset: LdapPreset, entry: &Entry<'_>) -> Option<LdapId> {
    let value = entry.first(id_attribute(preset))?;
    if preset == LdapPreset::ActiveDirectory {
        return value.try_into().ok().map(LdapId);
    }
    let digits = value.iter().filter(|byte| **byte != b'-');
    let mut digits = (value.len() == 36).then_some(digits)?;
    let uuid =
        digits.try_fold(0_u128, |sum, digit| Some((sum << 4) | u128::from(char::from(*digit).to_digit(16)?)));
    uuid.map(|uuid| LdapId(uuid.to_be_bytes()))
}

/// Fails for an entry without its identifier, because the owner of an account would seem to have left.
pub(super) fn need_id(preset: LdapPreset, entry: &Entry<'_>) -> Result<LdapId, LdapFailure> {
    id_of(preset, entry).ok_or_else(|| {
        let attribute = id_attribute(preset);
        let dn = text(entry.dn, DN_MAX_BYTES);
        let cause = format!("no {attribute} is shown; check the preset, and the bind DN's rights on {dn}");
        failure(LdapProblem::Incomplete, cause)
    })
}

/// The attributes that [`is_disabled`] examines.
pub(super) fn state_attributes(preset: LdapPreset) -> &'static [&'static str] {
    match preset {
        LdapPreset::OpenLdap => &["pwdAccountLockedTime", "shadowExpire", "nsAccountLock"],
        LdapPreset::ActiveDirectory => &["userAccountControl", "accountExpires"],
    }
}

/// The attribute with the time of the last password change.
pub(super) fn password_time_attribute(preset: LdapPreset) -> &'static str {
    match preset {
        LdapPreset::OpenLdap => "pwdChangedTime",
        LdapPreset::ActiveDirectory => "pwdLastSet",
    }
}

/// The last change of a user's password, in milliseconds since the Unix epoch, if the entry shows it.
pub(super) fn password_changed_ms(preset: LdapPreset, entry: &Entry<'_>) -> Option<u64> {
    let attribute = password_time_attribute(preset);
    match preset {
        LdapPreset::OpenLdap => generalized_time_ms(entry.first(attribute)?),
        // The value 0 demands a change, and is no time.
        LdapPreset::ActiveDirectory => {
            u64::try_from(number(entry, attribute)? / 10_000 - FILETIME_EPOCH_MS).ok()
        }
    }
}

/// Converts a GeneralizedTime in UTC (RFC 4517 §3.3.13) to milliseconds since the Unix epoch, without the
/// fraction of a second.
pub(super) fn generalized_time_ms(value: &[u8]) -> Option<u64> {
    let digits = value.strip_suffix(b"Z")?.get(..14)?;
    let time = jiff::civil::DateTime::strptime("%Y%m%d%H%M%S", digits).ok()?;
    u64::try_from(jiff::tz::Offset::UTC.to_timestamp(time).ok()?.as_millisecond()).ok()
}

/// Whether a user is disabled or has expired. A lock after failed binds does not count, because anybody
/// can cause one.
pub(super) fn is_disabled(preset: LdapPreset, entry: &Entry<'_>) -> bool {
    let is_past = |time_ms: i64| time_ms <= i64::try_from(now_ms()).unwrap_or(i64::MAX);
    let end = |attribute| number(entry, attribute).filter(|end| *end > 0);
    match preset {
        LdapPreset::OpenLdap => {
            // This time marks a lock that only an administrator lifts; see slapo-ppolicy(5).
            entry.first("pwdAccountLockedTime").is_some_and(|time| time.starts_with(b"00000101"))
                || entry.first("nsAccountLock").is_some_and(|value| value.eq_ignore_ascii_case(b"true"))
                || end("shadowExpire").is_some_and(|days| is_past(days.saturating_mul(DAY_MS)))
        }
        LdapPreset::ActiveDirectory => {
            number(entry, "userAccountControl").is_some_and(|flags| flags & ACCOUNT_DISABLED != 0)
                || end("accountExpires").is_some_and(|ticks| is_past(ticks / 10_000 - FILETIME_EPOCH_MS))
        }
    }
}

/// An address in a value. `proxyAddresses` puts a type before it, and has other types than SMTP.
fn address(value: &[u8]) -> Option<String> {
    let kind = value
        .iter()
        .position(|byte| !byte.is_ascii_alphanumeric())
        .and_then(|end| value.split_at_checked(end));
    match kind {
        Some((kind, [b':', rest @ ..])) => {
            kind.eq_ignore_ascii_case(b"smtp").then(|| text(rest, ADDRESS_MAX_BYTES))
        }
        _ => Some(text(value, ADDRESS_MAX_BYTES)),
    }
}

/// A group whose members are not yet matched with entries.
struct Group {
    entry: LdapEntry,
    members: Vec<DnDigest>,
    /// The last part of its SID, by which users name it as their primary group.
    rid: Option<i64>,
    /// The position of the first member that the server has withheld.
    rest: Option<usize>,
}

/// All users and groups of a server.
#[derive(Default)]
pub(super) struct Listing {
    users: Vec<LdapEntry>,
    /// The users of each primary group, which lists them in no attribute.
    primary_groups: HashMap<i64, Vec<usize>>,
    groups: Option<Vec<Group>>,
    bytes: usize,
}

impl Listing {
    /// Reads a listing from a connection that has [`LISTING_LIMITS`].
    pub(super) async fn read(
        connection: &mut Connection,
        settings: &LdapSettings,
    ) -> Result<Listing, LdapFailure> {
        let mut listing = Listing::default();
        let is_ad = settings.preset == LdapPreset::ActiveDirectory;
        let common = [
            id_attribute(settings.preset),
            settings.mail_attribute.as_str(),
            settings.alias_attribute.as_str(),
        ];
        let mut attributes = common.to_vec();
        attributes.extend([settings.name_attribute.as_str(), "cn", password_time_attribute(settings.preset)]);
        attributes.extend_from_slice(state_attributes(settings.preset));
        attributes.extend(is_ad.then_some("primaryGroupID"));
        let mut add_user = |entry: &Entry<'_>| {
            let name = entry.first(&settings.name_attribute).or_else(|| entry.first("cn"));
            let name = text(name.unwrap_or_default(), NAME_MAX_BYTES);
            let user = listing.entry(settings, entry, name)?;
            if let Some(rid) = number(entry, "primaryGroupID") {
                listing.primary_groups.entry(rid).or_default().push(listing.users.len());
            }
            listing.users.push(LdapEntry {
                is_disabled: is_disabled(settings.preset, entry),
                password_changed_ms: password_changed_ms(settings.preset, entry),
                ..user
            });
            Ok(())
        };
        search_all(connection, settings, &settings.user_filter, &attributes, &mut add_user).await?;
        if !settings.groups {
            return Ok(listing);
        }
        let first_range = range_from(0);
        let mut groups = Vec::new();
        let mut attributes = common.to_vec();
        attributes.extend(if is_ad {
            [first_range.as_str(), "objectSid"]
        } else {
            ["member", "uniqueMember"]
        });
        let mut add_group = |entry: &Entry<'_>| {
            let sid = entry.first("objectSid").and_then(|sid| sid.last_chunk());
            let rid = sid.map(|rid| i64::from(u32::from_le_bytes(*rid)));
            let own = listing.entry(settings, entry, String::new())?;
            let mut group = Group { entry: own, members: Vec::new(), rid, rest: None };
            listing.add_members(&mut group, entry)?;
            groups.push(group);
            Ok(())
        };
        search_all(connection, settings, &settings.group_filter, &attributes, &mut add_group).await?;
        for group in &mut groups {
            listing.read_ranges(connection, group).await?;
        }
        Ok(Listing { groups: Some(groups), ..listing })
    }

    fn charge(&mut self, bytes: usize) -> Result<(), LdapFailure> {
        self.bytes = self.bytes.saturating_add(bytes);
        if self.bytes > LISTING_MAX_BYTES {
            return Err(failure(
                LdapProblem::Limit,
                "the listing is too large; narrow the base DN or the filters",
            ));
        }
        Ok(())
    }

    fn entry(
        &mut self,
        settings: &LdapSettings,
        entry: &Entry<'_>,
        name: String,
    ) -> Result<LdapEntry, LdapFailure> {
        let id = need_id(settings.preset, entry)?;
        let dn = text(entry.dn, DN_MAX_BYTES);
        self.charge(ENTRY_BYTES + dn.len() + name.len())?;
        let mut found = LdapEntry { id, dn, name, ..LdapEntry::default() };
        for attribute in [&settings.mail_attribute, &settings.alias_attribute] {
            found.primaries = found.addresses.len();
            for one in entry.values(attribute.as_bytes()).filter_map(address) {
                self.charge(ADDRESS_BYTES + one.len())?;
                found.addresses.push(one);
            }
        }
        Ok(found)
    }

    /// Adds the members that an entry shows, and notes whether it has more (MS-ADTS §3.1.1.3.1.3.3).
    fn add_members(&mut self, group: &mut Group, entry: &Entry<'_>) -> Result<(), LdapFailure> {
        let is_range = |name: &&[u8]| {
            name.get(..RANGE_PREFIX.len())
                .is_some_and(|start| start.eq_ignore_ascii_case(RANGE_PREFIX.as_bytes()))
        };
        let range = entry.names().find(is_range);
        for name in [b"member".as_slice(), b"uniqueMember".as_slice()].into_iter().chain(range) {
            for dn in entry.values(name) {
                self.charge(MEMBER_BYTES)?;
                group.members.push(digest(dn.get(..DN_MAX_BYTES).unwrap_or(dn)));
            }
        }
        group.rest = range.filter(|name| !name.ends_with(b"*")).map(|_| group.members.len());
        Ok(())
    }

    async fn read_ranges(
        &mut self,
        connection: &mut Connection,
        group: &mut Group,
    ) -> Result<(), LdapFailure> {
        while let Some(first) = group.rest {
            let base = group.entry.dn.clone();
            let range = range_from(first);
            let filter = message::filter("(objectClass=*)").unwrap_or_default();
            let attributes = [range.as_str()];
            let search = Search {
                base: base.as_bytes(),
                is_subtree: false,
                filter: &filter,
                attributes: &attributes,
                page: None,
            };
            connection.search(search, &mut |entry| self.add_members(group, entry)).await?;
            if group.rest == Some(first) {
                return Err(failure(
                    LdapProblem::Incomplete,
                    format!("the server withholds members of {base}"),
                ));
            }
        }
        Ok(())
    }

    /// Matches the members of groups with the entries. This blocks for a microsecond per entry.
    pub(super) fn linked(self) -> LdapListing {
        let Listing { users, mut primary_groups, groups, .. } = self;
        fn by_dn<'a>(entries: impl Iterator<Item = &'a LdapEntry>) -> HashMap<DnDigest, usize> {
            entries.enumerate().map(|(index, entry)| (digest(entry.dn.as_bytes()), index)).collect()
        }
        let groups = groups.map(|groups| {
            let user_at = by_dn(users.iter().filter(|_| !groups.is_empty()));
            let group_at = by_dn(groups.iter().map(|group| &group.entry));
            let link = |Group { entry, members, rid, .. }: Group| {
                let mut users = rid.and_then(|rid| primary_groups.remove(&rid)).unwrap_or_default();
                users.extend(members.iter().filter_map(|dn| user_at.get(dn).copied()));
                let groups = members.iter().filter_map(|dn| group_at.get(dn).copied()).collect();
                LdapEntry { users, groups, ..entry }
            };
            groups.into_iter().map(link).collect()
        });
        LdapListing { users, groups }
    }
}

fn range_from(first: usize) -> String {
    format!("{RANGE_PREFIX}{first}-{}", first + RANGE_VALUES - 1)
}

pub(super) fn encoded_filter(text: &str) -> Result<Vec<u8>, LdapFailure> {
    message::filter(text).ok_or_else(|| failure(LdapProblem::Search, "the filter is invalid"))
}

/// Visits all pages of a search. The limits of the connection end a server that pages for ever.
async fn search_all(
    connection: &mut Connection,
    settings: &LdapSettings,
    filter: &str,
    attributes: &[&str],
    visit: super::connection::Visit<'_>,
) -> Result<(), LdapFailure> {
    let filter = encoded_filter(filter)?;
    let mut cookie = Vec::new();
    loop {
        let page = Some((PAGE_ENTRIES, cookie.as_slice()));
        let search =
            Search { base: settings.base_dn.as_bytes(), is_subtree: true, filter: &filter, attributes, page };
        cookie = connection.search(search, &mut *visit).await?;
        if cookie.is_empty() {
            return Ok(());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_spellings_of_a_dn_are_equal_and_other_names_are_not() {
        let normal = |dn: &str| normalize_dn(dn.as_bytes());
        assert_eq!(normal(r"cn=Doe\2C Jane,ou=A\3DB,dc=org"), normal(r"CN = doe\, jane , OU=a=b, dc=ORG"));
        assert_eq!(normal(r"cn=Zo\C3\8B"), normal("cn=zoë"));
        assert_ne!(normal(r"cn=a\,ou=b"), normal("cn=a,ou=b"));
        assert_ne!(normal("cn=a b"), normal("cn=ab"));
    }

    #[test]
    fn a_generalized_time_counts_only_in_utc() {
        assert_eq!(generalized_time_ms(b"20231114221320Z"), Some(1_700_000_000_000));
        assert_eq!(generalized_time_ms(b"20231114221320.5Z"), Some(1_700_000_000_000));
        for invalid in ["20231114221320+0100", "000001010000Z", "20231314221320Z", ""] {
            assert_eq!(generalized_time_ms(invalid.as_bytes()), None);
        }
    }

    #[test]
    fn only_smtp_proxy_addresses_count() {
        let found =
            ["SMTP:a@b", "smtp:c@d", "X500:/o=e", "sip:f@g", "h@i"].map(|value| address(value.as_bytes()));
        assert_eq!(found.into_iter().flatten().collect::<Vec<_>>(), ["a@b", "c@d", "h@i"]);
    }
}
