use crate::autoconfig::autodiscover::{REQUEST_MAX_BYTES, Request};
use crate::autoconfig::{MtaStsPolicy, Public, Settings};
use estafette_directory::{MtaSts, MtaStsMode, View};

#[test]
fn names_default_to_the_host_name_of_the_node() {
    let public = |settings| Public::new(&settings, "Node1.example.org", View::default());
    let plain = public(Settings::default());
    assert_eq!(
        (plain.hostname(), plain.mx_hosts()),
        ("node1.example.org".into(), vec!["node1.example.org".into()])
    );
    assert_eq!(plain.url("/a").unwrap(), "https://node1.example.org/a");
    let hostname = "mail.bücher.example".to_owned();
    let named = public(Settings { hostname, https_port: 8443, pop3s_port: 0, ..Settings::default() });
    assert_eq!(named.mx_hosts(), ["mail.xn--bcher-kva.example"]);
    assert_eq!(named.url("/a").unwrap(), "https://mail.xn--bcher-kva.example:8443/a");
    assert_eq!(named.ports().pop3s, None);
    assert!(Settings { mx: vec!["[192.0.2.1]".to_owned()], ..Settings::default() }.validate().is_err());
}

#[test]
fn the_gateway_needs_https_and_no_login() {
    let is_valid =
        |url: &str| Settings { activesync_url: url.to_owned(), ..Settings::default() }.validate().is_ok();
    assert!(is_valid("") && is_valid("https://sync.example.net:8443/Microsoft-Server-ActiveSync"));
    for url in ["sync.example.net", "http://sync.example.net/", "https://ann:secret@sync.example.net/"] {
        assert!(!is_valid(url), "{url}");
    }
}

#[test]
fn the_policy_id_follows_the_content_only() {
    let policy = |mode, hosts: [&str; 2]| {
        MtaStsPolicy::new(MtaSts { mode, max_age_seconds: 86_400 }, hosts.map(str::to_owned).to_vec())
    };
    let enforced = policy(MtaStsMode::Enforce, ["b.example", "a.example"]);
    assert_eq!(
        enforced.text,
        "version: STSv1\r\nmode: enforce\r\nmx: a.example\r\nmx: b.example\r\nmax_age: 86400\r\n"
    );
    assert_eq!(enforced, policy(MtaStsMode::Enforce, ["a.example", "b.example"]));
    assert_ne!(enforced.id, policy(MtaStsMode::Testing, ["a.example", "b.example"]).id);
    assert_ne!(enforced.id, policy(MtaStsMode::Enforce, ["a.example", "c.example"]).id);
}

#[test]
fn autodiscover_requests_are_parsed() {
    let address = |body: &str| Request::parse(body.as_bytes()).map(|request| request.address.to_string());
    let prefixed =
        "\u{feff}<a:R xmlns:a='x'><a:EMailAddress> r&amp;d&#64;example.org\n</a:EMailAddress></a:R>";
    assert_eq!(address(prefixed).unwrap(), "r&d@example.org");
    let plain = "<R><EmailAddress><![CDATA[a@example.org]]></EmailAddress></R>";
    assert_eq!(address(plain).unwrap(), "a@example.org");
    for invalid in [
        String::new(),
        "<R><EMailAddress>a@example.org</R>".to_owned(),
        "<R><EMailAddress>&a;@example.org</EMailAddress></R>".to_owned(),
        "<R><EMailAddress>a\u{ffff}@example.org</EMailAddress></R>".to_owned(),
        format!("<!DOCTYPE R>{plain}"),
        format!("{plain}{}", " ".repeat(REQUEST_MAX_BYTES)),
    ] {
        assert_eq!(address(&invalid), None, "{invalid}");
    }
}
