//! Runs SASL exchanges, with one response on each line of the input. An exchange ends within two
//! responses, and accepted credentials are well formed and survive a round trip through PLAIN.

use estafette_sasl::{Credentials, Exchange, Mechanism, Step};

pub(super) fn run(data: &[u8]) {
    // Mutated base64 is rarely valid, so the PLAIN parser also gets the input without framing.
    if let Ok(credentials) = Credentials::from_plain(data) {
        check(&credentials);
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

fn check(credentials: &Credentials) {
    assert!(!credentials.authcid.is_empty() && !credentials.password.0.is_empty());
    let response = credentials.to_plain_response();
    let read = Exchange::start(Mechanism::Plain, Some(response.0.as_bytes()));
    assert_eq!(read, Ok(Step::Verify(Mechanism::Plain, credentials.clone())));
}
