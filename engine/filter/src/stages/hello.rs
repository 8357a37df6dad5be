//! F-8: what the client calls itself, and what its address is called.

use super::{Needs, Stage, points};
use estafette_message::registrable_domain;

/// See the module.
pub(super) static STAGE: Stage = Stage {
    name: "hello",
    does: "compares what the client calls itself with the name of its address",
    needs: Needs::Dns,
    is_on: true,
    judge: |evidence| {
        let hello = evidence.hello.trim_end_matches('.').to_ascii_lowercase();
        if hello.starts_with('[') {
            return None;
        }
        if !hello.contains('.') {
            return points(0.8, format!("the client calls itself {hello:?}, which is no full name"));
        }
        let names = evidence.looked.names.got().filter(|names| !names.is_empty())?;
        let agrees = names.iter().any(|name| registrable_domain(name) == registrable_domain(&hello));
        if agrees {
            None
        } else {
            points(0.5, format!("the client calls itself {hello}, but its address is {}", names.join(", ")))
        }
    },
};
