//! Tests of join requests.

use crate::world::{CLUSTER, cluster, patient};
use bytes::Bytes;
use estafette_mesh::{ClusterId, Error, Settings, request_join};
use std::time::Duration;

const SOON: Duration = Duration::from_secs(30);

#[tokio::test]
async fn a_join_with_the_right_fingerprint_and_secret_succeeds() {
    let (authority, nodes) = cluster(2, patient()).await;
    for node in &nodes {
        let ask = |request: &'static str| {
            let address = node.address();
            let fingerprint = authority.fingerprint();
            async move { request_join(&address, CLUSTER, fingerprint, request.into(), SOON).await }
        };
        assert_eq!(ask("secret").await.unwrap(), "welcome");
        let error = ask("guess").await.unwrap_err();
        assert!(
            matches!(&error, Error::Refused { reason, .. } if &**reason == "peer reported: the token is not known"),
            "{error}"
        );
    }
}

#[tokio::test]
async fn a_server_of_another_authority_or_cluster_never_reads_the_secret() {
    let (authority, nodes) = cluster(1, patient()).await;
    let address = nodes[0].address();
    let mut other = authority.fingerprint();
    other[31] ^= 1;
    for (cluster, fingerprint) in [(CLUSTER, other), (ClusterId([0; 16]), authority.fingerprint())] {
        let error = request_join(&address, cluster, fingerprint, "secret".into(), SOON).await.unwrap_err();
        assert!(matches!(&error, Error::Unreachable { .. }), "{error}");
    }
}

#[tokio::test]
async fn an_oversized_join_request_is_rejected() {
    let (authority, nodes) = cluster(1, patient()).await;
    let large = Bytes::from(vec![0; 64 * 1024 + 1]);
    let asked = request_join(&nodes[0].address(), CLUSTER, authority.fingerprint(), large, SOON).await;
    let error = asked.unwrap_err();
    assert!(error.to_string().contains("exceeds the limit of 65536"), "{error}");
}

#[tokio::test]
async fn join_requests_are_limited_and_time_out() {
    let settings = Settings { joins_max: 2, join_timeout_ms: 4000, ..patient() };
    let (authority, nodes) = cluster(1, settings).await;
    let mut asked = tokio::task::JoinSet::new();
    for _ in 0..5 {
        let address = nodes[0].address();
        let fingerprint = authority.fingerprint();
        asked.spawn(async move { request_join(&address, CLUSTER, fingerprint, "slow".into(), SOON).await });
    }
    let mut said = Vec::new();
    while let Some(done) = asked.join_next().await {
        let Err(Error::Refused { reason, .. }) = done.unwrap() else { panic!() };
        said.push(reason.trim_start_matches("peer reported: ").to_owned());
    }
    let many = "too many concurrent join requests; try again later";
    let slow = "join request timed out";
    assert_eq!(said, [many, many, many, slow, slow]);
    let address = nodes[0].address();
    let asked = request_join(&address, CLUSTER, authority.fingerprint(), "secret".into(), SOON).await;
    assert_eq!(asked.unwrap(), "welcome");
}

#[tokio::test]
async fn a_join_to_an_unreachable_address_fails() {
    let free = std::net::TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().to_string();
    let error = request_join(&free, CLUSTER, [0; 32], Bytes::new(), SOON).await.unwrap_err();
    assert!(matches!(&error, Error::Unreachable { address, .. } if *address == free), "{error}");
    // A server that accepts and stays silent causes a timeout.
    let silent = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let address = silent.local_addr().unwrap().to_string();
    let short = Duration::from_millis(200);
    let error = request_join(&address, CLUSTER, [0; 32], Bytes::new(), short).await.unwrap_err();
    assert!(error.to_string().contains("no response within 200 ms"), "{error}");
}
