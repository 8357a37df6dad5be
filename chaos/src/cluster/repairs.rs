//! Reads a node's own counts of the corrupt blobs that it has detected and repaired since it
//! started.

use super::net::{self, Number};
use crate::node;
use crate::wire;

/// Blob counts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Repairs {
    pub(super) damaged: u64,
    pub(super) repaired: u64,
    /// Blobs known to be corrupt now. Corrupt blobs that are neither repaired nor left were deleted
    /// before their repair.
    pub(super) left: u64,
}

/// Scrapes a node's metrics. All counts are 0 if it does not respond.
pub(super) async fn of(number: Number) -> Repairs {
    let page = wire::page(&node::endpoint(net::own(number), "http"), "/metrics").await;
    parse(&page)
}

fn parse(page: &str) -> Repairs {
    let value = |name: &str| {
        let line = page.lines().find_map(|line| line.strip_prefix(name));
        line.and_then(|rest| rest.trim().parse().ok()).unwrap_or(0)
    };
    Repairs {
        damaged: value("estafette_storage_blob_corruptions_total "),
        repaired: value("estafette_storage_blobs_repaired_total "),
        left: value("estafette_storage_corrupt_blobs "),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counters_are_read() {
        let page = "HTTP/1.1 200 OK\r\n\r\n# TYPE estafette_storage_blob_corruptions_total counter\n\
                    estafette_storage_blob_corruptions_total 12\nestafette_storage_corrupt_blobs 2\n";
        assert_eq!(parse(page), Repairs { damaged: 12, repaired: 0, left: 2 });
    }
}
