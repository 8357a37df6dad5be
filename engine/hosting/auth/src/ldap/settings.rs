//! Checks the settings of an LDAP server when they are saved, and fills in those of the preset.

use super::message;
use estafette_egress::Trust;
use estafette_model::{LdapPreset, LdapSettings};
use std::net::Ipv6Addr;

/// The longest DN, the longest attribute or host name, and the longest list of authorities, in bytes.
const DN_MAX_BYTES: usize = 1_000;
const NAME_MAX_BYTES: usize = 253;
const AUTHORITIES_MAX_BYTES: usize = 16 * 1024;
/// The range of the minutes between two scheduled syncs.
const INTERVALS: std::ops::RangeInclusive<u32> = 5..=1440;

/// A setting that cannot be used.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct InvalidSetting {
    /// The member of [`LdapSettings`].
    pub field: &'static str,
    /// A stable error code.
    pub code: &'static str,
    /// What to enter instead, in English.
    pub advice: &'static str,
}

/// The parts of an LDAP URL without a DN (RFC 4516 §2).
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Endpoint {
    pub(super) host: String,
    pub(super) port: u16,
    pub(super) needs_starttls: bool,
}

impl Endpoint {
    pub(super) fn parse(url: &str) -> Option<Endpoint> {
        let (needs_starttls, standard, rest) = match url.split_once("://")? {
            ("ldap", rest) => (true, 389, rest),
            ("ldaps", rest) => (false, 636, rest),
            _ => return None,
        };
        let (host, port) = match rest.strip_prefix('[') {
            Some(literal) => literal.split_once(']').filter(|(host, _)| host.parse::<Ipv6Addr>().is_ok())?,
            None => rest
                .split_at_checked(rest.find(':').unwrap_or(rest.len()))
                .filter(|(host, _)| is_name(host))?,
        };
        let port = if port.is_empty() { standard } else { port.strip_prefix(':')?.parse().ok()? };
        (port != 0).then(|| Endpoint { host: host.to_owned(), port, needs_starttls })
    }
}

fn is_name(text: &str) -> bool {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b".-".contains(&byte);
    (1..=NAME_MAX_BYTES).contains(&text.len()) && text.bytes().all(is_allowed)
}

/// The certificates that the settings accept; `None` if their authorities are malformed.
pub(super) fn trust(settings: &LdapSettings) -> Option<Trust> {
    match (settings.pinned_certificate.as_str(), settings.ca_certificate.as_str()) {
        ("", "") => Some(Trust::System),
        ("", authorities) => Trust::authorities(authorities),
        (pin, _) => Some(Trust::Pinned(pin.to_owned())),
    }
}

/// The user filter, the group filter, and the attributes for the address, further addresses and the name.
/// Disabled users stay in the listing, because their attributes are examined here.
fn preset(preset: LdapPreset) -> [&'static str; 5] {
    match preset {
        LdapPreset::OpenLdap => [
            "(&(objectClass=inetOrgPerson)(mail=*))",
            "(|(objectClass=groupOfNames)(objectClass=groupOfUniqueNames))",
            "mail",
            "mailLocalAddress",
            "displayName",
        ],
        // The class `user` alone would include computers.
        LdapPreset::ActiveDirectory => [
            "(&(objectCategory=person)(objectClass=user)(mail=*))",
            "(objectClass=group)",
            "mail",
            "proxyAddresses",
            "displayName",
        ],
    }
}

/// Returns the settings as they are stored: trimmed, and with the preset's values for the empty ones.
///
/// # Errors
/// The first setting that is invalid.
pub fn complete_settings(mut settings: LdapSettings) -> Result<LdapSettings, InvalidSetting> {
    let own = &mut settings;
    let defaults = preset(own.preset);
    let texts = [
        &mut own.user_filter,
        &mut own.group_filter,
        &mut own.mail_attribute,
        &mut own.alias_attribute,
        &mut own.name_attribute,
        &mut own.ca_certificate,
        &mut own.bind_dn,
        &mut own.base_dn,
    ];
    for (text, default) in texts.into_iter().zip(defaults.into_iter().chain([""; 3])) {
        *text = if text.trim().is_empty() { default } else { text.trim() }.to_owned();
    }
    own.url = own.url.trim().trim_end_matches('/').to_ascii_lowercase();
    own.pinned_certificate = own.pinned_certificate.trim().replace([':', ' '], "").to_ascii_lowercase();
    check(&settings).map(|()| settings)
}

fn check(settings: &LdapSettings) -> Result<(), InvalidSetting> {
    let require = |is_valid: bool, field, (code, advice)| {
        if is_valid { Ok(()) } else { Err(InvalidSetting { field, code, advice }) }
    };
    let url = ("invalid-ldap-url", "enter ldaps://HOST or ldap://HOST, with an optional port and no DN");
    require(Endpoint::parse(&settings.url).is_some(), "url", url)?;
    let pin = &settings.pinned_certificate;
    let authorities = &settings.ca_certificate;
    let is_pin =
        pin.len() == 64 && pin.bytes().all(|byte| byte.is_ascii_hexdigit()) && authorities.is_empty();
    let advice = ("invalid-ldap-pin", "enter a SHA-256 fingerprint of 64 hexadecimal digits, and no CA");
    require(pin.is_empty() || is_pin, "pinned_certificate", advice)?;
    // The text is shown to everybody who may read the settings.
    let is_public = authorities.len() <= AUTHORITIES_MAX_BYTES && !authorities.contains("PRIVATE KEY");
    let advice = ("invalid-ldap-ca", "enter up to 16 KiB of certificates in PEM form, without a key");
    require(is_public && trust(settings).is_some(), "ca_certificate", advice)?;
    let is_line = |text: &str| text.len() <= DN_MAX_BYTES && !text.chars().any(char::is_control);
    let advice = ("invalid-ldap-dn", "enter a DN such as dc=example,dc=org, of at most 1,000 bytes");
    require(is_line(&settings.bind_dn), "bind_dn", advice)?;
    require(is_line(&settings.base_dn) && settings.base_dn.contains('='), "base_dn", advice)?;
    let advice = (
        "invalid-ldap-filter",
        "enter a filter such as (&(objectClass=person)(mail=*)), without spaces between its parts, and with the OID of a matching rule",
    );
    require(message::filter(&settings.user_filter).is_some(), "user_filter", advice)?;
    require(message::filter(&settings.group_filter).is_some(), "group_filter", advice)?;
    let advice = ("invalid-ldap-attribute", "enter the name of one attribute, such as mail");
    require(is_name(&settings.mail_attribute), "mail_attribute", advice)?;
    require(is_name(&settings.alias_attribute), "alias_attribute", advice)?;
    require(is_name(&settings.name_attribute), "name_attribute", advice)?;
    let minutes = settings.interval_minutes;
    let advice = ("invalid-ldap-interval", "enter 5 to 1440 minutes, or 0");
    require(minutes == 0 || INTERVALS.contains(&minutes), "interval_minutes", advice)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_url_has_a_scheme_a_host_and_at_most_a_port() {
        let parsed = |url| Endpoint::parse(url).map(|one| (one.host, one.port, one.needs_starttls));
        assert_eq!(parsed("ldaps://dc.example.org"), Some(("dc.example.org".into(), 636, false)));
        assert_eq!(parsed("ldap://[2001:db8::1]:3268"), Some(("2001:db8::1".into(), 3268, true)));
        for url in [
            "dc.example.org",
            "ldapi://x",
            "ldap://",
            "ldap://a:0",
            "ldap://a/dc=b",
            "ldap://u@a",
            "ldap://[a]",
        ] {
            assert_eq!(parsed(url), None, "{url}");
        }
    }
}
