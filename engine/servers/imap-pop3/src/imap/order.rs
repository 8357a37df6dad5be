//! SORT and THREAD: searches, reads the sort keys of the matches, and orders them (RFC 5256).

use super::search::ImapQuery;
use estafette_imap::codec::order::{Order, SortKey};
use estafette_imap::session::order::{FirstAddress, OrderKeys, Summary};
use estafette_imap::session::{Criterion, Response};
use estafette_mailstore::{AccountSession, Error, Listed, SortAddress, SortFields, SortKeys};
use estafette_types::{MailboxId, UidSet};
use std::sync::Arc;

/// The sort keys that read an address.
const ADDRESS_KEYS: [SortKey; 5] =
    [SortKey::From, SortKey::To, SortKey::Cc, SortKey::DisplayFrom, SortKey::DisplayTo];

pub(super) async fn arrange(
    session: &AccountSession,
    mailbox: MailboxId,
    among: Arc<UidSet>,
    criterion: Criterion,
    order: Order,
    with_modseq: bool,
) -> Result<Response, Error> {
    let matches = session.search(mailbox, among, ImapQuery(criterion), with_modseq).await?;
    let wanted = SortFields {
        date: order.uses(SortKey::Date),
        subject: order.uses(SortKey::Subject),
        addresses: ADDRESS_KEYS.iter().any(|key| order.uses(*key)),
        references: order == Order::References,
    };
    let summarizer = order.clone();
    let summarize =
        move |message: &Listed, keys: &SortKeys<'_>| summarizer.summarize(&order_keys(message, keys));
    let arrange = move |summaries| order.arrange(summaries);
    let messages =
        session.sort_keys(mailbox, matches.uids, wanted, summarize, Summary::bytes, arrange).await?;
    let found_modseq = matches.highest_modseq.filter(|_| with_modseq);
    Ok(Response::Arranged { messages, found_modseq, modseq: matches.mailbox_modseq })
}

fn order_keys<'a>(message: &Listed, keys: &SortKeys<'a>) -> OrderKeys<'a> {
    let address = |of: &SortAddress<'a>| FirstAddress { name: of.name, local: of.local, domain: of.domain };
    OrderKeys {
        uid: message.uid,
        arrival: message.internal_date_ms.div_euclid(1000),
        sent: keys.sent,
        size_bytes: message.size,
        subject: keys.subject,
        from: address(&keys.from),
        to: address(&keys.to),
        cc: address(&keys.cc),
        message_id: keys.message_id,
        references: keys.references,
    }
}
