//! Waits until the name servers of a zone serve a record that the primary has.

use crate::record::parse_name;
use crate::{Error, Primary, Type, exchange, question, record_set};
use estafette_egress::Net;
use hickory_proto::op::{Message, Query};
use std::net::SocketAddr;
use std::time::Duration;
use tokio::time::{sleep, timeout};

const DNS_PORT: u16 = 53;
const POLL_INTERVAL: Duration = Duration::from_secs(1);
const WAIT_MAX: Duration = Duration::from_secs(90);
/// The most name servers that are asked.
const SERVERS_MAX: usize = 16;

impl Primary {
    /// Waits, for 90 seconds at most, until every name server of `zone` that answers has the TXT record
    /// `text` at `name`. A resolver would cache its absence, so the servers are asked directly.
    ///
    /// # Errors
    /// If the primary does not tell the name servers.
    #[crate::boxed]
    pub async fn await_secondaries(
        &self,
        net: &Net,
        zone: &str,
        name: &str,
        text: &str,
    ) -> Result<(), Error> {
        let query = Query::query(parse_name(name)?, Type::Txt.code());
        let mut servers = Vec::new();
        for host in self.read(zone, Type::Ns).await?.data.iter().take(SERVERS_MAX) {
            let found = net.resolver().ips(host.text().trim_end_matches('.')).await;
            // A customer may be able to edit the zone, and so to name any host.
            let mut addresses = found.into_iter().flat_map(|answer| answer.records);
            let address = addresses.find(|address| net.guard().check(*address).is_ok());
            servers.extend(address.map(|address| SocketAddr::new(address, DNS_PORT)));
        }
        let wait = async {
            for server in servers {
                while lacks(server, &query, text).await {
                    sleep(POLL_INTERVAL).await;
                }
            }
        };
        // The server that lags may be one that nobody else asks, so the caller goes on.
        let _ = timeout(WAIT_MAX, wait).await;
        Ok(())
    }
}

/// Whether a server answers with authority, but without the record.
async fn lacks(server: SocketAddr, query: &Query, text: &str) -> bool {
    let response = exchange(server, &question(query.clone())).await.ok();
    let response = response.and_then(|bytes| Message::from_vec(&bytes).ok());
    response.is_some_and(|response| {
        response.metadata.authoritative && !record_set(query, &response).contains(text)
    })
}
