//! Enforces the size limits of domains, and the sending limits of authenticated users.
//!
//! SMTP has one reply for all recipients of a message, but their domains may have different size
//! limits. If another server declares no size, a recipient with a different limit than the first is
//! therefore deferred to a separate transaction, in which it can be rejected alone. This needs no
//! DSN, and so causes no backscatter. A user's message is instead rejected as a whole, because mail
//! programs do not retry.

use crate::Inbound;
use crate::pipeline::{Content, Pipeline, Recipients};
use estafette_delivery::{Route, SentObserver};
use estafette_directory::{Directory, Right, SendingLimit, UNLIMITED, Via};
use estafette_sending_limits::{Admission, Exceeded, SentCounts};
use estafette_smtp::Reply;
use estafette_smtp::server::{Kind, Peer as Client};
use estafette_types::{AccountId, Address, DomainId, Envelope, ForwardPath, Recipient, ReversePath, Size};

fn exceeded(limit: Exceeded, code: u16) -> Reply {
    Reply::new(code, (4, 7, 1), limit.to_string())
}

/// Puts the rejections of [`Inbound::remove_oversized`] among the replies for the other recipients.
pub(crate) fn merge_replies(rejections: Vec<Option<Reply>>, replies: Vec<Reply>) -> Vec<Reply> {
    if rejections.is_empty() {
        return replies;
    }
    let mut replies = replies.into_iter();
    rejections.into_iter().filter_map(|rejection| rejection.or_else(|| replies.next())).collect()
}

/// The addresses on other servers or of other customers that count against the limits of `sender` for
/// one recipient: the recipient itself, or those that it leads to and that `sender` could have chosen.
/// Otherwise a hijacker would put the victims into a forward, and write to the hijacked account.
fn counted<'a>(
    directory: &Directory,
    sender: AccountId,
    (path, route): (&'a ForwardPath, &'a Route),
) -> Vec<&'a Address> {
    let may =
        |right, domain: Option<DomainId>| domain.is_some_and(|id| directory.has_right(sender, id, right));
    let is_chosen = |via: Via| match via {
        Via::Forwarding(id) | Via::Group(id) | Via::Copy(id) => {
            id == sender || may(Right::Accounts, directory.account(id).and_then(|account| account.domain))
        }
        Via::Alias(id) => may(Right::Aliases, directory.alias(id).map(|alias| alias.domain)),
        Via::Srs => true,
    };
    let Ok(targets) = &route.targets else { return Vec::new() };
    let mut addresses = Vec::new();
    if let ForwardPath::Address(address) = path
        && (targets.is_empty() || directory.is_foreign_address(sender, address))
    {
        addresses.push(address);
    }
    let further = targets.outside.iter().chain(targets.foreign_destinations());
    addresses.extend(further.filter(|target| is_chosen(target.via)).map(|target| &target.address));
    addresses
}

impl Inbound {
    /// The size limit of a domain in bytes, which is at most that of the server.
    fn size_limit(&self, directory: &Directory, domain: Option<DomainId>) -> u64 {
        let own =
            |domain| directory.domain_sending(domain).limits.effective(SendingLimit::MessageSize, UNLIMITED);
        domain.map_or(UNLIMITED, own).min(self.settings.max_message_size.bytes())
    }

    fn recipient_size_limit(&self, path: &ForwardPath) -> u64 {
        let directory = self.mail.directory().read();
        let domain = match path {
            ForwardPath::Address(address) => {
                directory.receiving_domain(&address.domain).map(|domain| domain.id)
            }
            ForwardPath::Postmaster => None,
        };
        self.size_limit(&directory, domain)
    }

    /// Checks a message of `size` bytes against the limit of a recipient's domain.
    ///
    /// # Errors
    /// 552 5.2.3, message length exceeds administrative limit (RFC 3463 §3.3).
    pub(crate) fn check_recipient_size(&self, path: &ForwardPath, size: u64) -> Result<(), Reply> {
        let limit = self.recipient_size_limit(path);
        if size <= limit {
            return Ok(());
        }
        let limit = Size::from_bytes(limit);
        Err(Reply::new(
            552,
            (5, 2, 3),
            format!("<{path}>: Message size exceeds the domain's limit of {limit}"),
        ))
    }

    /// Checks a submission of `size` bytes against the limits of the account's domain and of the
    /// envelope sender's domain.
    ///
    /// # Errors
    /// 552 5.3.4 (RFC 1870 §6).
    pub(crate) fn check_sender_size(
        &self,
        account: AccountId,
        sender: &ReversePath,
        size: u64,
    ) -> Result<(), Reply> {
        let directory = self.mail.directory().read();
        let own = directory.account(account).and_then(|account| account.domain);
        let named = match sender {
            ReversePath::Address(address) => directory
                .domain_named(&address.domain)
                .filter(|domain| !directory.is_unproven(domain))
                .map(|domain| domain.id),
            ReversePath::Null => None,
        };
        let limit = self.size_limit(&directory, own).min(self.size_limit(&directory, named));
        if size <= limit {
            return Ok(());
        }
        let limit = Size::from_bytes(limit);
        Err(Reply::new(552, (5, 3, 4), format!("Message size exceeds the sender domain's limit of {limit}")))
    }

    /// Applies the size limits to a recipient at RCPT. `envelope` has the earlier recipients.
    ///
    /// # Errors
    /// 552 if the declared size is too large, or 452 for a recipient that needs a separate
    /// transaction (RFC 5321 §4.5.3.1.10).
    pub(crate) fn check_declared_size(
        &self,
        path: &ForwardPath,
        envelope: &Envelope,
        (kind, client): (Kind, &Client),
    ) -> Result<(), Reply> {
        // SIZE=0 means that the client does not know the size.
        if let Some(size) = envelope.declared_size.filter(|size| *size > 0) {
            return self.check_recipient_size(path, size);
        }
        let first = envelope.recipients.first().filter(|_| kind == Kind::Mx && client.identity.is_none());
        if first
            .is_some_and(|first| self.recipient_size_limit(&first.path) != self.recipient_size_limit(path))
        {
            return Err(Reply::new(452, (4, 5, 3), "Too many recipients: use a separate transaction"));
        }
        Ok(())
    }

    /// Removes the recipients of an LMTP message for whom `size` bytes are too large, and returns the
    /// reply, if any, for each original recipient. If none would remain, the pipeline rejects all.
    pub(crate) fn remove_oversized(&self, envelope: &mut Envelope, size: u64) -> Vec<Option<Reply>> {
        let check = |recipient: &Recipient| self.check_recipient_size(&recipient.path, size).err();
        let rejections: Vec<Option<Reply>> = envelope.recipients.iter().map(check).collect();
        if rejections.iter().all(Option::is_none) || rejections.iter().all(Option::is_some) {
            return Vec::new();
        }
        let mut rejected = rejections.iter().map(Option::is_some);
        envelope.recipients.retain(|_| rejected.next() != Some(true));
        rejections
    }

    /// Counts the permanent refusal of a user's recipient at another customer as a bounce, which it
    /// would be from another server.
    pub(crate) fn count_refusal(&self, path: &ForwardPath, client: &Client, reply: &Reply) {
        let (ForwardPath::Address(address), Some(identity)) = (path, &client.identity) else { return };
        let is_foreign = self.mail.directory().read().is_foreign_address(identity.account, address);
        if is_foreign && reply.code >= 500 {
            self.limiter.failed(identity.account, address, reply.code, reply.status, &reply.to_string());
        }
    }

    /// Applies the sending limits to a recipient at RCPT, and adds it to `transaction`.
    ///
    /// # Errors
    /// 450 4.7.1 if a limit is reached.
    pub(crate) fn check_rate(
        &self,
        (path, route): (&ForwardPath, &Route),
        client: &Client,
        transaction: &mut SentCounts,
    ) -> Result<(), Reply> {
        let Some(identity) = &client.identity else { return Ok(()) };
        let addresses = counted(&self.mail.directory().read(), identity.account, (path, route));
        // Redirects are counted only after delivery, so the next message that could cause more is refused.
        let is_own = route
            .targets
            .as_ref()
            .is_ok_and(|targets| targets.mailboxes.iter().any(|mailbox| mailbox.account == identity.account));
        let may_redirect = is_own
            && self.mail.directory().read().user_rules(identity.account).is_some_and(|own| {
                own.rules.is_some() || own.responders.values().any(|responder| responder.forward_to.is_some())
            });
        if may_redirect {
            self.limiter.check_redirect(identity.account).map_err(|limit| exceeded(limit, 450))?;
        }
        let mut counts = *transaction;
        for address in addresses {
            self.limiter
                .check_recipient(identity.account, address, &mut counts)
                .map_err(|limit| exceeded(limit, 450))?;
        }
        *transaction = counts;
        Ok(())
    }
}

impl<'a> Pipeline<'a> {
    /// Makes the recipients of a delivered submission that other customers host known to its sender, as
    /// the acceptance by another server would. The copies of a held account have not arrived yet.
    pub(crate) fn note_foreign_recipients(&self) {
        let Some(identity) = &self.client.identity else { return };
        for recipient in &self.envelope.recipients {
            let ForwardPath::Address(address) = &recipient.path else { continue };
            let has_arrived = {
                let directory = self.inbound.mail.directory().read();
                directory.is_foreign_address(identity.account, address)
                    && directory.sending_hold(identity.account).is_none()
            };
            if has_arrived {
                self.inbound.limiter.sent(identity.account, address);
            }
        }
    }

    /// The step `admit`: checks a complete message of `size` bytes against all limits, and scores a
    /// submission for new remote recipients.
    ///
    /// # Errors
    /// 552 if it is too large for its sender or any recipient, or 451 4.7.1 at a sending limit.
    pub(crate) async fn admit(
        &self,
        content: &Content,
        recipients: &Recipients,
        size: u64,
    ) -> Result<Option<Admission<'a>>, Reply> {
        let paths = || self.envelope.recipients.iter().map(|recipient| &recipient.path);
        paths().try_for_each(|path| self.inbound.check_recipient_size(path, size))?;
        let Some(identity) = &self.client.identity else { return Ok(None) };
        self.inbound.check_sender_size(identity.account, &self.envelope.reverse_path, size)?;
        let remote: Vec<&Address> = {
            let directory = self.inbound.mail.directory().read();
            paths().zip(&recipients.routes).flat_map(|to| counted(&directory, identity.account, to)).collect()
        };
        if remote.is_empty() || !self.inbound.limiter.settings().enabled {
            return Ok(None);
        }
        let message = self.unfiltered(content);
        self.inbound
            .limiter
            .admit(identity.account, &remote, &message)
            .await
            .map_err(|limit| exceeded(limit, 451))
    }
}
