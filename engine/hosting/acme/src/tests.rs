use crate::schedule::{Budget, MINUTE_MS, Problem, due_ms, may_request};
use crate::{Settings, pem};
use estafette_directory::{CertifiedHost, DataKey};
use rcgen::{CertificateParams, KeyPair, date_time_ymd};

const HOUR_MS: u64 = 60 * MINUTE_MS;
const DAY_MS: u64 = 24 * HOUR_MS;
/// 1 January 2030.
const START_MS: u64 = 1_893_456_000_000;

/// A chain and a key that are valid from [`START_MS`] for `days`.
fn certificate(names: &[&str], days: u8) -> (String, String) {
    let names: Vec<String> = names.iter().map(ToString::to_string).collect();
    let mut parameters = CertificateParams::new(names).unwrap();
    let key = KeyPair::generate().unwrap();
    parameters.not_before = date_time_ymd(2030, 1, 1);
    parameters.not_after = date_time_ymd(2030, 1, 1 + days);
    (parameters.self_signed(&key).unwrap().pem(), key.serialize_pem())
}

#[test]
fn renewal_is_due_after_two_thirds_of_any_lifetime() {
    for (days, renewal) in [(6, 4), (30, 20)] {
        let (chain, key) = certificate(&["Mail.example.org"], days);
        let (stored, names) = pem::inspect(&DataKey::default(), chain, &key, false, START_MS).unwrap();
        assert_eq!(names, ["mail.example.org"]);
        let record = CertifiedHost { certificate: Some(stored), ..CertifiedHost::default() };
        assert_eq!(due_ms(Some(&record)), START_MS + renewal * DAY_MS);
    }
}

#[test]
fn unusable_certificates_are_explained() {
    let error = |(chain, key): (String, String), now_ms| {
        pem::inspect(&DataKey::default(), chain, &key, true, now_ms).unwrap_err().to_string()
    };
    let (chain, key) = certificate(&["a.example"], 6);
    assert!(error((chain.clone(), key.clone()), START_MS + 6 * DAY_MS).contains("expired"));
    assert!(error((chain.clone(), certificate(&[], 6).1), START_MS).contains("does not belong"));
    assert!(error((key.clone(), key), START_MS).contains("no valid PEM certificate"));
    assert!(error((chain.clone(), chain), START_MS).contains("not an unencrypted private key"));
    assert!(error(certificate(&[], 6), START_MS).contains("no DNS name"));
}

/// Returns the minutes at which a name that always fails is ordered, if `is_tried` decides.
fn attempts(minutes: u64, is_tried: impl Fn(&CertifiedHost, u64) -> bool) -> Vec<u64> {
    let mut record = CertifiedHost::default();
    let mut tried = Vec::new();
    for minute in 0..minutes {
        let now_ms = START_MS + minute * MINUTE_MS;
        if is_tried(&record, now_ms) {
            record.failure = Some(Problem::Order("no".to_owned()).failure(Some(&record), now_ms));
            tried.push(minute);
        }
    }
    tried
}

#[test]
fn failed_orders_back_off() {
    let automatic = attempts(6_000, |record, now_ms| due_ms(Some(record)) <= now_ms);
    assert_eq!(automatic, [0, 5, 15, 35, 75, 155, 315, 635, 1275, 2555, 3995, 5435]);
    assert_eq!(attempts(60, |record, now_ms| may_request(Some(record), now_ms)), [0, 1, 2, 17, 32, 47]);
}

#[test]
fn a_rate_limit_holds_against_requests() {
    let problem = Problem::RateLimit(format!("a\r\n{}", "é".repeat(1_000)), Some(3 * HOUR_MS));
    let failure = problem.failure(None, START_MS);
    assert!(failure.message.starts_with("a  é") && failure.message.len() < 1_000);
    let record = CertifiedHost { failure: Some(failure), ..CertifiedHost::default() };
    assert_eq!(due_ms(Some(&record)), START_MS + 3 * HOUR_MS);
    assert!(!may_request(Some(&record), START_MS + 3 * HOUR_MS - 1));
    assert!(may_request(Some(&record), START_MS + 3 * HOUR_MS));
}

#[test]
fn at_most_300_orders_are_placed_in_three_hours() {
    let mut budget = Budget::default();
    let mut orders = 0;
    for now_ms in (START_MS..START_MS + 3 * HOUR_MS).step_by(500) {
        if budget.available(now_ms) > 0 {
            budget.spend(now_ms);
            orders += 1;
        }
    }
    assert!((295..=300).contains(&orders), "{orders}");
}

#[test]
fn invalid_settings_are_named() {
    let key = |settings: Settings| settings.validate().unwrap_err().key;
    let default = Settings::default;
    assert_eq!(default().validate(), Ok(()));
    assert_eq!(key(Settings { directory: "http://ca.example/".into(), ..default() }), "acme.directory");
    assert_eq!(key(Settings { contact: "nobody".into(), ..default() }), "acme.contact");
    assert_eq!(key(Settings { names: vec!["*.example.org".into()], ..default() }), "acme.names");
    assert_eq!(key(Settings { eab_key_id: "a".into(), ..default() }), "acme.eab_key");
}
