//! Finds the client behind trusted relays, from their `Received` fields (RFC 5321 §4.4).
//!
//! | server | after `from` |
//! | --- | --- |
//! | Postfix, OpenSMTPD, Estafette, amavis | `HELO (PTR [IP])`, `HELO ([IP])` |
//! | Exim | `PTR ([IP]:PORT helo=HELO)`, `[IP] (port=PORT helo=HELO)`, `[IP]` |
//!
//! Invariants (decision 164):
//! - A field is read only if the host that wrote it is trusted. The walk never skips a field.
//! - The client chooses its HELO name, which can look like an address or like the rest of a field. The
//!   address is therefore taken by its position, and never by a search.

use estafette_types::Networks;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

/// The most fields that are followed.
const HOPS_MAX: usize = 16;
/// The longest HELO name that is kept (RFC 1035 §2.3.4).
const HELLO_MAX_BYTES: usize = 255;
/// The keys with which Exim's comment begins if the client has no host name.
const EXIM_KEYS: [&str; 3] = ["port=", "helo=", "ident="];
/// The protocols of a session with a login (RFC 3848, RFC 6531 §4.3).
const WITH_LOGIN: [&str; 4] = ["esmtpa", "esmtpsa", "utf8smtpa", "utf8smtpsa"];

/// An SMTP client, as a relay has recorded it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Client {
    /// Its IP address, in canonical form.
    pub address: IpAddr,
    /// The argument of its HELO or EHLO: at most 255 printable ASCII characters, without any that
    /// delimit the parts of a header field.
    pub hello: String,
}

/// Where a trusted relay got a message from.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Origin {
    /// From a host that is not trusted.
    Client(Client),
    /// From a user who logged in, or from a program on the relay. The relay is then the sending server.
    Relay,
    /// A relay wrote no field, or one that cannot be read.
    Unknown,
}

/// Follows the `Received` fields of a `header` that came from one of the `trusted` relays.
pub fn origin(header: &[u8], trusted: &Networks) -> Origin {
    let mut fields = estafette_mime::field_values(header, "Received").peekable();
    for _ in 0..HOPS_MAX {
        let Some(field) = fields.next() else { break };
        let field = String::from_utf8_lossy(field);
        let is_last = fields.peek().is_none();
        let Some(client) = client_of(&field) else {
            // A content filter returns the mail of strangers as local mail. The fields below cannot be
            // told from those that a local user has made up.
            return if is_last && is_local(&field) { Origin::Relay } else { Origin::Unknown };
        };
        let is_same_host = client.address == Ipv4Addr::LOCALHOST || client.address == Ipv6Addr::LOCALHOST;
        if trusted.contain(client.address) && !is_same_host {
            continue;
        }
        if has_login(&field) || (is_same_host && is_last) {
            return Origin::Relay;
        }
        if !is_same_host {
            return Origin::Client(client);
        }
    }
    Origin::Unknown
}

/// Splits off the first word, and drops the white space around it.
fn first_word(text: &str) -> (&str, &str) {
    let text = text.trim_ascii_start();
    let (word, rest) = text.split_once(|sign: char| sign.is_ascii_whitespace()).unwrap_or((text, ""));
    (word, rest.trim_ascii_start())
}

/// Reads the `from` clause. Returns `None` if it has no address, or an unknown form.
fn client_of(field: &str) -> Option<Client> {
    let (keyword, rest) = first_word(field);
    if !keyword.eq_ignore_ascii_case("from") {
        return None;
    }
    let (name, mut rest) = first_word(rest);
    // Postfix breaks an overlong line at any place. It allows no parenthesis in a HELO name.
    if name.len() > HELLO_MAX_BYTES {
        rest = rest.get(rest.find('(')?..)?;
    }
    let Some(comment) = rest.strip_prefix('(') else {
        let is_complete = first_word(rest).0.eq_ignore_ascii_case("by");
        return literal(name).filter(|_| is_complete).map(|address| client(address, name));
    };
    let (comment, _) = comment.split_once(')')?;
    let hello = comment.split_ascii_whitespace().find_map(|word| word.strip_prefix("helo="));
    let is_nameless = EXIM_KEYS.iter().any(|key| comment.starts_with(key));
    let address = if is_nameless { literal(name)? } else { address_in(comment)? };
    Some(client(address, hello.unwrap_or(name)))
}

/// Reads the address at the beginning of a comment, where only a host name may precede it.
fn address_in(comment: &str) -> Option<IpAddr> {
    let (host, rest) = comment.split_at_checked(comment.find('[')?)?;
    let is_of_name =
        |byte: u8| byte.is_ascii_alphanumeric() || byte.is_ascii_whitespace() || b".-_<>".contains(&byte);
    // qmail writes `(HELO [IP])`, which is only the client's claim.
    let is_claim = ["helo", "ehlo"].iter().any(|verb| first_word(host).0.eq_ignore_ascii_case(verb));
    if is_claim || !host.bytes().all(is_of_name) {
        return None;
    }
    let (address, after) = rest.split_at_checked(rest.find(']')? + 1)?;
    if after.starts_with(|sign: char| sign != ':' && !sign.is_ascii_whitespace()) {
        return None;
    }
    literal(&address.split_ascii_whitespace().collect::<String>())
}

/// Reads an address literal (RFC 5321 §4.1.3). The tag `IPv6:` is optional, and a zone is ignored.
fn literal(text: &str) -> Option<IpAddr> {
    let text = text.strip_prefix('[')?.strip_suffix(']')?;
    let tagged = text.split_once(':').filter(|(tag, _)| tag.eq_ignore_ascii_case("IPv6"));
    let address = tagged.map_or(text, |(_, address)| address).split('%').next()?;
    address.parse::<IpAddr>().ok().map(|address| address.to_canonical())
}

fn client(address: IpAddr, hello: &str) -> Client {
    let is_plain = |byte: u8| byte.is_ascii_graphic() && !b"()<>;\"\\".contains(&byte);
    let shown = |byte: u8| if is_plain(byte) { char::from(byte) } else { '?' };
    Client { address, hello: hello.bytes().take(HELLO_MAX_BYTES).map(shown).collect() }
}

/// Returns the protocol of the `with` clause. The relay always writes the word `by`, so a second one
/// can be the client's, and the field then has no known protocol.
fn protocol(field: &str) -> Option<&str> {
    let is_by = |word: &&str| word.eq_ignore_ascii_case("by");
    let words = field.split_ascii_whitespace();
    if words.clone().filter(is_by).count() != 1 {
        return None;
    }
    words.skip_while(|word| !is_by(word)).skip_while(|word| !word.eq_ignore_ascii_case("with")).nth(1)
}

fn has_login(field: &str) -> bool {
    protocol(field).is_some_and(|name| WITH_LOGIN.iter().any(|known| known.eq_ignore_ascii_case(name)))
}

/// Returns whether a field without an address is that of local mail, and does not just hide a client.
fn is_local(field: &str) -> bool {
    let is_of_postfix =
        first_word(field).0 == "by" && field.contains("(Postfix") && protocol(field).is_none();
    let is_of_exim = protocol(field).is_some_and(|name| name == "local" || name.starts_with("local-"));
    let is_of_opensmtpd = field.split_once(')').is_some_and(|(from, _)| from.ends_with(" [local]"));
    is_of_postfix || is_of_exim || is_of_opensmtpd
}

#[cfg(test)]
mod tests {
    use super::*;

    const BY: &str = "\r\n\tby mx.example with ESMTP id 1; Fri, 8 Jan 2027 10:00:00 +0000";
    const STRANGER: &str = "from a.example (a.example [192.0.2.1]) by mx.example with ESMTP";

    fn origin_of(fields: &[&str]) -> Origin {
        let header: String = fields.iter().map(|field| format!("Received: {field}\r\nX: y\r\n")).collect();
        origin(header.as_bytes(), &["198.51.100.0/24".parse().unwrap()].into_iter().collect())
    }

    fn named(address: &str, hello: &str) -> Origin {
        Origin::Client(Client { address: address.parse().unwrap(), hello: hello.to_owned() })
    }

    #[test]
    fn the_address_is_found_whatever_the_helo_name_is() {
        for (from, hello) in [
            ("a.example (b.example [192.0.2.1])", "a.example"),
            ("a.example (<unknown> [192.0.2.1])", "a.example"),
            ("a.example (unknown [IPv6:::ffff:192.0.2.1])", "a.example"),
            ("[10.0.0.1] (unknown [192.0.2.1])", "[10.0.0.1]"),
            ("[10.0.0.1] ([192.0.2.1])", "[10.0.0.1]"),
            ("helo=x (unknown [192.0.2.1])", "helo=x"),
            ("by (unknown [192.0.2.1])", "by"),
            ("b.example ([192.0.2.1])", "b.example"),
            ("b.example ([192.0.2.1]:25 helo=[10.0.0.1])", "[10.0.0.1]"),
            ("b.example\r\n\t([192.0.2.1] helo=a;b ident=x)", "a?b"),
            ("[192.0.2.1]", "[192.0.2.1]"),
            ("[192.0.2.1] (port=25 helo=[10.0.0.1])", "[10.0.0.1]"),
            ("[192.0.2.1] (helo=x [10.0.0.1])", "x"),
            ("[192.0.2.1] (helo=x) by mx.example with esmtpsa (y)", "x"),
        ] {
            assert_eq!(origin_of(&[&format!("from {from}{BY}")]), named("192.0.2.1", hello), "{from}");
        }
        for from in ["a (b [IPv6:2001:db8::1])", "a (b [2001:db8::1])", "[2001:db8::1] (helo=a)"] {
            assert_eq!(origin_of(&[&format!("from {from}{BY}")]), named("2001:db8::1", "a"), "{from}");
        }
    }

    #[test]
    fn an_overlong_line_may_be_broken_anywhere() {
        let line = format!("from {}[10.0.0.1] (unknown [192.0.2.1])", "x".repeat(950));
        for at in 950..line.len() {
            let field = format!("{}\r\n {}{BY}", &line[..at], &line[at..]);
            assert_eq!(origin_of(&[&field]), named("192.0.2.1", &"x".repeat(255)), "{at}");
        }
    }

    #[test]
    fn only_the_fields_of_trusted_hosts_are_read() {
        let forged = "from a (a [10.0.0.1]) by b with ESMTP";
        let relay = "from b (b [198.51.100.2]) by c with ESMTPSA";
        let filter =
            "from mx.example ([127.0.0.1]) by localhost (mx.example [127.0.0.1]) (amavis) with ESMTP";
        let back = "from localhost (localhost [127.0.0.1]) by mx.example (Postfix) with ESMTP";
        for fields in [&[STRANGER, forged][..], &[relay, back, filter, STRANGER, relay, forged]] {
            assert_eq!(origin_of(fields), named("192.0.2.1", "a.example"));
        }
        assert_eq!(origin_of(&[relay]), Origin::Unknown);
        assert_eq!(origin_of(&[[relay; HOPS_MAX].as_slice(), &[STRANGER]].concat()), Origin::Unknown);
    }

    #[test]
    fn the_relay_is_the_sender_of_its_own_mail() {
        for field in [
            "from a ([192.0.2.1]) (using TLSv1.3 with cipher X) (Authenticated sender: u) by b with ESMTPSA id 1",
            "from [192.0.2.1] (helo=a) by b with esmtpa (Exim 4.96)",
        ] {
            assert_eq!(origin_of(&[field, STRANGER]), Origin::Relay, "{field}");
        }
        for field in [
            "by mx.example (Postfix, from userid 0) id 1",
            "from root by mx.example with local (Exim 4.96)",
            "from localhost (mx.example [local]) by mx.example (OpenSMTPD) with ESMTPA id 1",
        ] {
            assert_eq!(origin_of(&[field]), Origin::Relay, "{field}");
            assert_eq!(origin_of(&[field, STRANGER]), Origin::Unknown, "{field}");
        }
        assert_eq!(origin_of(&["from a (localhost [::1]) by b with ESMTP"]), Origin::Relay);
    }

    #[test]
    fn an_unreadable_field_ends_the_walk() {
        assert_eq!(origin_of(&[]), Origin::Unknown);
        for field in [
            "",
            "by mx.example (OpenSMTPD) with ESMTP id 1",
            "by mx.example (Postfix) with SMTP id 1",
            "from unknown (HELO [10.0.0.1]) (192.0.2.1) by mx.example with SMTP",
            "from a by mx.example ([10.0.0.1]) with SMTP",
            "from a ([10.0.0.1]@b [192.0.2.1]) by mx.example with SMTP",
            "from [10.0.0.1] (192.0.2.1) by mx.example with SMTP",
            "from a (b [192.0.2.256]) by mx.example with ESMTPSA",
        ] {
            assert_eq!(origin_of(&[field]), Origin::Unknown, "{field}");
            assert_eq!(origin_of(&[field, STRANGER]), Origin::Unknown, "{field}");
        }
    }
}
