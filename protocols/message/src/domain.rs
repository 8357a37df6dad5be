//! Registrable domains, by the Public Suffix List.
//!
//! A public suffix is a name under which unrelated parties register their own names, such as `com`,
//! `co.uk` or `gouv.fr`. The registrable domain of a host is its public suffix and one more label.
//!
//! The private section of the list is included, so `a.github.io` and `b.github.io` are two domains.
//! All callers ask whether two hosts have the same owner, and the customers of a hosting service
//! are different owners. DMARC does not use the list: it finds the organizational domain in the DNS.

/// Returns the registrable domain of a host: `example.co.uk` for `www.example.co.uk`.
///
/// `host` must be in lower case. Trailing dots are removed. An IPv4 address, a single label and a
/// public suffix are returned whole.
pub fn registrable_domain(host: &str) -> &str {
    let host = host.trim_end_matches('.');
    if host.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.') {
        return host;
    }
    psl::domain_str(host).unwrap_or(host)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hosts_are_reduced_to_their_registrable_domain() {
        for (host, domain) in [
            ("a.b.example.com", "example.com"),
            ("example.com", "example.com"),
            ("www.example.com.", "example.com"),
            ("www.example.co.uk", "example.co.uk"),
            ("www.example.de", "example.de"),
            ("www.ac.de", "ac.de"),
            ("www.unlisted.example", "unlisted.example"),
            ("co.uk", "co.uk"),
            ("192.0.2.1", "192.0.2.1"),
            ("localhost", "localhost"),
            ("", ""),
        ] {
            assert_eq!(registrable_domain(host), domain);
        }
    }

    #[test]
    fn names_under_a_public_suffix_have_different_owners() {
        assert_eq!(registrable_domain("www.aaa.gouv.fr"), "aaa.gouv.fr");
        assert_eq!(registrable_domain("bbb.gouv.fr"), "bbb.gouv.fr");
    }

    #[test]
    fn customers_of_a_hosting_service_are_different_owners() {
        assert_eq!(registrable_domain("www.aaa.github.io"), "aaa.github.io");
        assert_eq!(registrable_domain("bbb.blogspot.com"), "bbb.blogspot.com");
    }
}
