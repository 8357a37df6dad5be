//! Probes, by which two nodes test their link and exchange their health and their time.

use bytes::Bytes;
use tokio::time::Instant;

use super::PeerClient;
use super::wire::{self, Probed, Reply, Request, Rpc};
use crate::{Channel, GroupId, HealthReport, NodeId, TransportError};

/// More than a jumbo frame holds. A link that loses large packets still carries heartbeats.
static PADDING: [u8; 9_216] = [0; 9_216];

impl PeerClient {
    /// Probes `peer`, and returns its report. An older program answers without one.
    ///
    /// # Errors
    /// That of the transport, which also limits the time.
    pub(crate) async fn probe(
        &self,
        peer: NodeId,
        is_padded: bool,
    ) -> Result<Option<HealthReport>, TransportError> {
        let call = Rpc::Probe(self.health.report());
        let padding = is_padded.then(|| Bytes::from_static(&PADDING));
        let request = wire::request(&Request { group: GroupId::CONTROL.0, call, remembered: None }, padding);
        let sent = Instant::now();
        let response = self.transport.call(peer, Channel::Urgent, request).await?;
        let Ok(Reply::Value(Probed { report, time_ms })) = wire::read_response(&response) else {
            return Ok(None);
        };
        self.clock.observe(peer, time_ms, sent.elapsed());
        Ok(Some(report))
    }

    /// Answers the probe of `peer`, which has sent `report` with it.
    pub(crate) fn probed(&self, peer: NodeId, report: HealthReport) -> Probed {
        self.health.called(peer, report);
        Probed { report: self.health.report(), time_ms: self.clock.system_ms() }
    }
}
