//! The `helo` stage: the HELO name is missing, invalid or not fully qualified, or its registrable
//! domain differs from that of the reverse DNS name. Address literals are accepted.

use super::{Needs, Stage, score};
use estafette_message::registrable_domain;
use estafette_model::phrase;

pub(super) static STAGE: Stage = Stage {
    name: "helo",
    description: "compares the HELO name with the client's reverse DNS name",
    needs: Needs::Dns,
    is_default_on: true,
    run: |evidence| {
        let hello = evidence.hello.trim_end_matches('.').to_ascii_lowercase();
        if hello.is_empty() {
            return score(0.8, phrase!("helo-none"));
        }
        if !hello.chars().all(|c| c.is_ascii_alphanumeric() || ".-_:[]".contains(c)) {
            return score(0.8, phrase!("helo-invalid", name = format!("{hello:?}")));
        }
        if hello.starts_with('[') {
            return None;
        }
        if !hello.contains('.') {
            return score(0.8, phrase!("helo-short", name = format!("{hello:?}")));
        }
        let names = evidence.lookups.names.got().filter(|names| !names.is_empty())?;
        let agrees = names.iter().any(|name| registrable_domain(name) == registrable_domain(&hello));
        if agrees {
            None
        } else {
            score(0.5, phrase!("helo-differs", name = hello, names = names.join(", ")))
        }
    },
};
