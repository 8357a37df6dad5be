//! Filters the mail that the server writes for an account: auto-replies, Sieve notifications and
//! rejections, notices and DSNs.
//!
//! Invariants:
//! - Copies for other customers pass the same filter as a submission. All others stay as they were composed.
//! - Only mail with an author is scanned for viruses, so a failed scanner delays no DSN or security notice.
//!   The milters see the same mail. They can stop it, but their edits are dropped.

use crate::deliver::Variant;
use crate::log::new_queue_id;
use crate::mailbox_filter::{Scanned, VariantFilter};
use crate::milter::{Stop, rejected};
use crate::pipeline::{Channel, Content, Pipeline};
use crate::{Inbound, Kind};
use estafette_delivery::compose::Text;
use estafette_delivery::{Accepted, GeneratedFilter, Incoming, Problem, Reception};
use estafette_smtp::server::{Identity, Peer as Client};
use estafette_types::AccountId;
use estafette_types::Current;
use futures_util::future::BoxFuture;
use std::net::Ipv4Addr;
use std::sync::OnceLock;

/// Passes generated mail through the pipeline, under the present settings.
pub struct GeneratedMailFilter(pub Current<Inbound>);

impl GeneratedFilter for GeneratedMailFilter {
    fn accept(&self, account: AccountId, incoming: Incoming) -> BoxFuture<'_, Result<Accepted, Problem>> {
        let inbound = self.0.get();
        Box::pin(async move { Box::pin(accept(&inbound, account, incoming)).await })
    }
}

async fn accept(inbound: &Inbound, account: AccountId, incoming: Incoming) -> Result<Accepted, Problem> {
    let is_filtered = inbound.spam_filter.settings().enabled;
    if !is_filtered && inbound.settings.milters.is_empty() {
        return Ok(inbound.acceptor.accept_received(incoming, &Reception::default()).await);
    }
    let username = inbound.mail.directory().read().account(account).map(|author| author.username.clone());
    let identity = Some(Identity { account, username: username.ok_or(Problem::Unfiltered)? });
    let client = Client { hello: inbound.hostname.to_string(), identity, ..Client::default() };
    let envelope = incoming.envelope.clone();
    let queue_id = incoming.id.to_string();
    let pipeline = Pipeline {
        inbound,
        kind: Kind::Submission,
        channel: Channel::Smtp,
        remote: Ipv4Addr::LOCALHOST.into(),
        client: &client,
        envelope: &envelope,
        // The record of a refusal takes its time from this ID, and a derived ID has none.
        id: new_queue_id().map_err(|_| Problem::Unfiltered)?,
        queue_id: &queue_id,
        message: OnceLock::new(),
        unscanned: OnceLock::new(),
        milter_results: OnceLock::new(),
        refusal: OnceLock::new(),
    };
    let variant = Variant { group: None, blob: incoming.body.clone() };
    let size = incoming.body.len();
    let mut text = Text::split(variant.blob.read(0..size).map_err(|_| Problem::Unfiltered)?);
    text.remove_fields(|field| field.is("Return-Path"));
    pipeline.remove_forged(&mut text);
    let mut content = Content::Memory(text);
    let recipients = pipeline.resolve(Vec::new()).await.map_err(|_| Problem::Unfiltered)?;
    let indexes: Vec<usize> = (0..envelope.recipients.len()).collect();
    let has_author = incoming.log.author.is_some();
    let mut scan = if has_author { pipeline.scan(&mut content, &recipients).await } else { Ok(None) };
    if has_author && let Ok(found) = &mut scan {
        match pipeline.run_milters(&mut content.unmarked(), found).await {
            Ok(()) => {}
            Err(Stop::Refuse(reply)) => scan = Err(reply),
            Err(Stop::Discard) => scan = Err(rejected()),
        }
    }
    let scan = scan.map_err(|reply| {
        pipeline.message.get_or_init(|| pipeline.describe(&content, None, size));
        pipeline.log_refused(&reply, indexes.iter().copied());
        if reply.code < 500 { Problem::Unfiltered } else { Problem::Rejected(reply.text.to_string()) }
    })?;
    let scanned = Scanned::new(&content, &recipients, scan.as_deref());
    let filter =
        VariantFilter { pipeline: &pipeline, scanned: &scanned, variant: &variant, indexes: &indexes };
    let reception =
        Reception { filter: if is_filtered { Some(&filter) } else { None }, ..Reception::default() };
    Ok(inbound.acceptor.accept_received(incoming, &reception).await)
}
