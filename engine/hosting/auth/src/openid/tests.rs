//! The forms of tokens that real providers issue.

use super::Problem;
use super::claims::Claims;
use estafette_directory::OpenIdSettings;
use serde_json::{Value, json};

const NOW_MS: u64 = 1_000_000_000;

fn settings() -> OpenIdSettings {
    let issuer = "https://id.test".into();
    let client_id = "web".into();
    let audience = "mail".into();
    OpenIdSettings { issuer, client_id, audience, ..OpenIdSettings::default() }
}

/// Valid claims with some members replaced. A null removes its member.
fn claims(changes: &Value) -> Claims {
    let mut all = json!({"iss": "https://id.test", "sub": "7", "aud": ["x", "mail"], "exp": 1_000_060.5});
    let members = all.as_object_mut().unwrap();
    members.extend(changes.as_object().unwrap().clone());
    members.retain(|_, value| !value.is_null());
    Claims::parse(all.to_string().as_bytes()).unwrap()
}

#[test]
fn only_current_access_tokens_pass_as_such() {
    for (kind, changes, expected) in [
        ("at+jwt", json!({}), None),
        ("jwt", json!({"scp": ["imap"]}), None),
        ("jwt", json!({"scope": "imap", "typ": "Bearer", "nonce": "n"}), None),
        ("jwt", json!({}), Some(Problem::Type)),
        ("", json!({"scope": "imap", "nonce": "n"}), Some(Problem::Type)),
        ("jwt", json!({"scope": "imap", "at_hash": "h"}), Some(Problem::Type)),
        ("jwt", json!({"scope": "imap", "typ": "Refresh"}), Some(Problem::Type)),
        ("logout+jwt", json!({"scope": "imap"}), Some(Problem::Type)),
        ("at+jwt", json!({"cnf": {}}), Some(Problem::Type)),
        ("at+jwt", json!({"iss": "https://id.test/"}), Some(Problem::Issuer)),
        ("at+jwt", json!({"aud": "mailer"}), Some(Problem::Audience)),
        ("at+jwt", json!({"exp": 999_900}), Some(Problem::Expired)),
        ("at+jwt", json!({"exp": "never"}), Some(Problem::Expired)),
        ("at+jwt", json!({"nbf": 1_000_050}), Some(Problem::Expired)),
        ("at+jwt", json!({"exp": null}), Some(Problem::Malformed)),
        ("at+jwt", json!({"sub": ""}), Some(Problem::Malformed)),
    ] {
        let error = claims(&changes).of_access_token(&settings(), kind, NOW_MS).err();
        assert_eq!(error.map(|error| error.problem), expected, "{kind} {changes}");
    }
}

#[test]
fn introspection_must_describe_an_access_token() {
    for (changes, expected) in [
        (json!({"active": true, "token_type": "bearer", "iss": null, "exp": null}), None),
        (json!({"active": true, "token_type": "Bearer", "aud": null, "client_id": "mail"}), None),
        (
            json!({"active": true, "token_type": "Bearer", "aud": "x", "client_id": "mail"}),
            Some(Problem::Audience),
        ),
        (json!({"active": true}), Some(Problem::Type)),
        (json!({"active": true, "token_type": "Bearer", "token_use": "refresh_token"}), Some(Problem::Type)),
        (json!({"active": false, "token_type": "Bearer"}), Some(Problem::Inactive)),
    ] {
        let error = claims(&changes).of_introspection(&settings(), NOW_MS).err();
        assert_eq!(error.map(|error| error.problem), expected, "{changes}");
    }
}

#[test]
fn an_id_token_needs_its_nonce_and_gives_only_a_verified_address() {
    let read = |changes: Value| claims(&changes).of_id_token(&settings(), "n", NOW_MS);
    assert_eq!(read(json!({"aud": "web"})).unwrap_err().problem, Problem::Code);
    assert_eq!(read(json!({"aud": "web", "nonce": "n", "azp": "x"})).unwrap_err().problem, Problem::Audience);
    for (verified, is_taken) in
        [(json!(true), true), (json!("true"), true), (json!("false"), false), (json!(null), false)]
    {
        let identity =
            read(json!({"aud": "web", "nonce": "n", "email": "a@x.test", "email_verified": verified}));
        assert_eq!(identity.unwrap().address.is_some(), is_taken);
    }
}
