//! Runs SASL exchanges, with one response on each line of the input. An exchange ends within two
//! responses, and accepted credentials are well formed and survive a round trip through PLAIN.
//! The error for a refused token fits an SMTP reply line, and no answer to it leads to a login.

use estafette_sasl::bearer::Request;
use estafette_sasl::{Challenge, Credentials, Exchange, Mechanism, Step};

pub(super) fn run(data: &[u8]) {
    // Mutated base64 is rarely valid, so the PLAIN parser also gets the input without framing.
    if let Ok(credentials) = Credentials::from_plain(data) {
        check(&credentials);
    }
    for mechanism in [Mechanism::OAuthBearer, Mechanism::XOAuth2] {
        refuse_token(Exchange::new(mechanism).advance(data).ok(), data);
        refuse_token(Exchange::start(mechanism, Some(data)).ok(), data);
    }
    for (mechanism, responses_max) in [(Mechanism::Plain, 1), (Mechanism::Login, 2)] {
        for has_initial_response in [false, true] {
            let mut lines = data.split(|byte| *byte == b'\n');
            let initial = if has_initial_response { lines.next() } else { None };
            let mut responses = usize::from(has_initial_response);
            let mut step = Exchange::start(mechanism, initial);
            while let Ok(Step::Challenge(exchange)) = step {
                assert!(responses < responses_max, "the exchange does not end");
                step = exchange.respond(lines.next().unwrap_or_default());
                responses += 1;
            }
            if let Ok(Step::Verify(used, credentials)) = step {
                assert_eq!((used, responses), (mechanism, responses_max));
                check(&credentials);
            }
        }
    }
}

fn refuse_token(step: Option<Step>, answer: &[u8]) {
    let Some(step) = step else { return };
    assert!(matches!(step, Step::Bearer(Request::Verify(_))), "{step:?}");
    let Step::Bearer(Request::Verify(bearer)) = step else { return };
    assert!(!bearer.name.contains(['\0', '\x01']) && !bearer.token.0.contains(['\0', '\x01']));
    let exchange = Exchange::from(Challenge::Bearer(bearer.refuse(&bearer.host, &bearer.name)));
    assert!(exchange.challenge().len() <= 506);
    assert_eq!(exchange.advance(answer), Ok(Step::Bearer(Request::Refused)));
}

fn check(credentials: &Credentials) {
    assert!(!credentials.authcid.is_empty() && !credentials.password.0.is_empty());
    let response = credentials.to_plain_response();
    let read = Exchange::start(Mechanism::Plain, Some(response.0.as_bytes()));
    assert_eq!(read, Ok(Step::Verify(Mechanism::Plain, credentials.clone())));
}
