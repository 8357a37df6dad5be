## Notices

sender-name = Mail service

quota-warning-subject = Your mailbox is { $percent }% full
quota-warning-body =
    The mailbox { $address } uses { $used } of its { $quota }.

    When it is full, new mail is delayed, and after some days it is returned
    to its senders. To free space, empty Trash and Junk and delete large
    messages, or ask your administrator for a larger quota.

    This page shows what takes up the space:
    { $url }

flood-subject = Your mailbox is being flooded
flood-body =
    Many senders that have never written to you are doing so now. Somebody may
    have entered your address in many subscription forms. Until this ends, the
    mail of such senders goes to Junk. Senders that you know still reach you.

    A flood is often meant to hide one real message, such as a notice of a
    payment or of a changed password. Check your important accounts, and look
    through Junk. Do not confirm any of the subscriptions.

    If this much new mail is normal for you, switch off the check "Floods of
    new senders" in the spam settings of your account.

digest-subject = New messages in your quarantine
digest-body =
    These messages for { $address } were put in quarantine during the last
    day. Their senders and subjects come from strangers, and may be forged.

    { $messages }

    You can read, release or delete them here:
    { $url }

    Messages that you do not release are deleted automatically. You can switch
    this digest off in the spam settings of your account.
digest-entry =
    Sender: { $sender }
    Subject: { $subject }
    Reason: { $reason ->
        [virus] virus or blocked file
        [denylist] blocked sender
        [clawback] bulk mail
       *[spam] spam
    }
digest-more = Further messages are not listed here.

forward-kept-subject = Mail could not be forwarded
forward-kept-body =
    This message could not be forwarded, and goes to your inbox instead:

    Sender: <{ $sender }>
    Subject: { $subject }

    { $replies }
    { forward-advice }
forward-failed-subject = { forward-kept-subject }
forward-failed-body =
    A message from <{ $sender }> was delivered on this server, but a copy
    could not be forwarded:

    { $replies }
    { forward-advice }
forward-advice =
    Check the forward, alias, group, Bcc list or rule that names the address.
    This notice is not repeated for a day. The message log lists all failures.

undelivered-subject = Mail could not be delivered to your mailbox
undelivered-body =
    Your mailbox was full or suspended, and this message could not wait any
    longer:

    Sender: <{ $sender }>
    Subject: { $subject }

    You get at most one such notice a day. The message log of your account
    lists all messages that were not delivered. To free space, empty Trash and
    Junk, or ask your administrator for a larger quota.

ticket-news-subject = [Ticket { $number }] News
ticket-news-body =
    There is news in a support ticket. Read it here:
    { $url }
ticket-opened-subject = [Ticket { $number }] { $subject }
ticket-opened-body =
    { $author } has opened a support ticket:

    { $text }

    Replies to this message are not added to the ticket. Answer it here:
    { $url }
ticket-comment-subject = [Ticket { $number }] { $subject }
ticket-comment-body =
    { $author } has replied:

    { $text }

    Replies to this message are not added to the ticket. Answer it here:
    { $url }
ticket-closed-subject = [Ticket { $number }] Closed: { $subject }
ticket-closed-body =
    { $author } has closed the ticket.

    { $text }

    If the problem remains, you can reopen it here:
    { $url }
ticket-reopened-subject = [Ticket { $number }] Reopened: { $subject }
ticket-reopened-body =
    { $author } has reopened the ticket.

    { $text }

    { $url }
ticket-escalated-subject = [Ticket { $number }] Passed to the provider: { $subject }
ticket-escalated-body =
    { $author } has passed the ticket to the provider.

    { $text }

    { $url }

welcome-subject = Your mail account { $login }
welcome-body =
    Welcome to your mail account { $login }.

    { account-settings }

    If you do not know your password, ask your administrator for an
    invitation.
invitation-subject = Choose the password of { $login }
invitation-body =
    You are invited to use the account { $login }.
    Choose your password with this link. It works once, for seven days:

    { $link }

    { account-settings }
account-settings =
    { $role ->
        [operator] You manage the server here:
        [administrator]
            You manage the domain's accounts, aliases and spam filter here, and
            find the DNS records that the domain needs:
       *[owner] You manage your password, forwarding, auto-replies and spam here:
    }
    { $pages }

    { $role ->
        [operator] Your login is { $username }.
       *[other]
            Most mail apps need only your address and your password. If yours asks
            for more, your login is { $login } or { $username },
            and these are the servers:

            { $servers }
    }

held-subject = Outgoing mail of { $login } is held
held-body =
    The mail that { $login } sends to the outside is held.
    It waits on this server, and need not be sent again.

    { $remedy ->
        [confirm] The account has written to unusually many new addresses. If this mailing
            is intended, its owner can confirm it with an established second factor,
            or ask another administrator of the domain to confirm it.
       *[release] Only the operator of this server can release it. Please contact support.
    }

    { $expiry ->
        [never] The held messages are listed here:
       *[date] From { $expiry }, mail that is still held is returned
            to its sender. The held messages are listed here:
    }

    { $url }

    If the owner did not send them, somebody else has access to the account.
    Confirm nothing, and change its password at once.

security-subject = Security notice for { $login }
security-body =
    The account { $login } was changed:

    { $changes }

    If you expected this, no action is needed. Otherwise change your password
    at once, check your forwards and rules, and tell your administrator.

    { $url }
security-by-owner = { $date }, from { $client }
security-by-other = { $date }, by an administrator
security-omitted = Earlier changes of the same kinds: { $count }
security-password = The password was changed.
security-password-removed = The password was removed.
security-second-factor = The second factor was switched on.
security-second-factor-removed = The second factor was switched off.
security-recovery-codes = The recovery codes were replaced.
security-recovery-address = The recovery address was set or removed.
security-app-password = An app password was created.
security-app-password-revoked = One or more app passwords were revoked.
security-token = An API token was created.
security-token-revoked = One or more API tokens were revoked.
security-passkey = A passkey was added.
security-passkey-removed = One or more passkeys were removed.
security-sign-in-link = A link was created that signs in to this account once. It opens no mail.
security-binding = An identity at the single sign-on provider can now sign in to this account.
security-invitation = A link was created with which the password can be set.
security-shared-sign-in = The password of the shared sign-in was set or removed.
security-link = Another account can now switch to this one.
security-forward = A forward or a copy of incoming mail was set up.
security-forward-removed = A forward or a copy of incoming mail was stopped.
security-no-copy = The mailbox no longer keeps the mail that is forwarded.
security-identity = A sending identity got a new Bcc or Reply-To address.
security-rules = Rules that may forward mail were changed.

reset-subject = A new password for { $login }
reset-body =
    Someone, probably you, has asked for a new password for { $login }.
    Choose it with this link. It works once, for one hour:

    { $link }

    If you did not ask for this, ignore this message. Your password stays as
    it is.
journal-code-subject = Confirm the archive of { $domain }
journal-code-body =
    This address is to receive a copy of all mail of { $domain }.
    Enter this code on the page of the journal, within one day:

    { $code }

    If you do not know this domain, ignore this message.
recovery-address-subject = Confirm the recovery address of { $login }
recovery-address-body =
    This address is to receive a link whenever the password of { $login }
    is forgotten. Confirm it with this link, within one day:

    { $link }

    If you do not know this account, ignore this message.

## The human-readable part of a DSN. Line breaks within a message are replaced by word wrapping.

dsn-subject-failure = Undelivered Mail Returned to Sender
dsn-subject-delay = Delayed Mail (still being retried)
dsn-subject-success = Successful Mail Delivery Report

dsn-greeting = This is the mail system at { $host }.
dsn-intro-failure = Your message could not be delivered to one or more recipients.
dsn-intro-delay = Your message could not yet be delivered to one or more recipients.
    This is a warning only. You do not need to resend your message.
dsn-intro-success = This is the delivery report that you requested for your message.
dsn-retry-until = Delivery will be retried until { $date }.
dsn-attached-message = The message is attached below.
dsn-attached-headers = The headers of the message are attached below.
dsn-queue-id = Queue ID, for your mail provider: { $id }

dsn-forward-passed = The message was accepted, and passed on to the recipient.
dsn-forward-delayed = The address is correct, but the message could not yet be passed on to its recipient.
dsn-forward-failed = The address is correct, but the message could not be passed on to its
    recipient, who may not see it. Contact the recipient by other means.
dsn-forward-unknown = We forwarded one of your recent messages, and the next server reported a
    delivery problem. Its report does not identify the message.
dsn-delivered = The message was delivered to the mailbox.
dsn-relayed = The message was relayed to a server that does not send delivery reports.
dsn-expired = The delivery time expired after repeated attempts.
dsn-remote-reply = { $server } said: { $reply }
dsn-local-reply = Details: { $reply }

# A cause is always shown. The advice follows it only if delivery has failed for good.
dsn-cause-recipient = The address does not exist, or its mailbox is closed.
dsn-advice-recipient = Check the spelling of the address.
dsn-cause-domain = The domain of the address (the part after the @) does not exist or accepts no mail.
dsn-advice-domain = Check the spelling of the domain.
dsn-cause-quota = The recipient's mailbox is full.
dsn-advice-quota = Tell the recipient by other means, and send the message again later.
dsn-cause-size = The message is larger than the recipient's server allows.
dsn-advice-size = Send it again with smaller attachments, or with a link to them.
dsn-cause-policy = A rule of the recipient's server did not let the message in.
dsn-advice-policy = The cause can be the text, a link or an attachment. If the details below do not help,
    ask the recipient to contact their mail provider.
dsn-cause-reputation = The recipient's server currently limits or blocks mail from our server or from
    your domain.
dsn-advice-reputation = The address itself may be correct. Forward this report to your mail provider.
dsn-cause-authentication = The receiving server could not verify that our server may send this message.
dsn-advice-authentication = The DNS records of your domain (SPF, DKIM, DMARC) may be wrong. Forward this
    report to your mail provider.
dsn-cause-tls = The message must be sent over a secure connection, and the recipient's server did not
    offer a valid one.
dsn-advice-tls = Ask the recipient to contact their mail provider.
dsn-cause-connection = The recipient's server could not be reached.
dsn-advice-connection = Check the spelling of the domain. If it is correct, send the message again later.
dsn-cause-loop = The message was forwarded in a loop.
dsn-advice-loop = Ask the recipient to check the forwarding of their mail.
dsn-cause-cancelled = The administrator of our server cancelled the delivery.
dsn-advice-cancelled = To learn more, forward this report to your mail provider.
dsn-cause-other = The message was not accepted.
dsn-advice-other = If the details below do not help, forward this report to your mail provider.

## Quarantine challenges

challenge-subject = Action required: your message was quarantined
challenge-body =
    Your message to <{ $recipient }> has not been delivered.
    Our filter classified it as spam and placed it in quarantine.

        Subject: { $subject }

    To have it delivered, open this link within { $days } days and enter the
    five letters of the CAPTCHA:

        { $link }

    If you did not send this message, no action is needed.

## A scheduled message that could not be sent

not-sent-subject = Your message was not sent
not-sent-body =
    Your message for { $date } was not sent to these recipients:

    { $recipients }
    The reason: { $reply }

## An alert for the operator

hold-subject = Outgoing mail of { $username } is held
hold-body =
    The account { $name } may have been hijacked:

        { $reasons }

    Its mail to other servers is accepted, but stays in the queue. To inspect it:

        estafette sender show { $username }
        estafette queue list --account { $username }

    If the mail is legitimate:

        estafette sender release { $username }

    Otherwise change the password, delete the mail, and end the hold:

        estafette account password { $username }
        estafette sender purge { $username }
        estafette sender release { $username }

## The page on which a sender releases a message from quarantine

release-challenge-title = Release your message
release-challenge = Your message looks like spam, so it was quarantined. Enter the letters to have it delivered.
release-recipient = To
release-subject = Subject
release-image = CAPTCHA of five letters. You can also listen to them below.
release-label = The five letters
release-wrong = The letters did not match. Please try again.
release-submit = Release my message
release-listen = Listen to the letters
release-letter = Letter
release-delivered-title = Delivered
release-delivered = Thank you: your message was delivered.
release-gone-title = Nothing to release
release-gone = This message has already been delivered, or has expired from the quarantine.
release-too-many-title = Please wait
release-too-many = There were too many wrong answers. Please try again in ten minutes.
release-unavailable-title = Please try again
release-unavailable = The message cannot be delivered right now. Please try again later.

## The page on which a member leaves a mailing list

unsubscribe-question-title = Unsubscribe
unsubscribe-question = Do you want to stop getting the messages of this mailing list?
unsubscribe-list = Mailing list
unsubscribe-submit = Unsubscribe
unsubscribe-done-title = You are unsubscribed
unsubscribe-done = This mailing list sends you no new messages.
unsubscribe-invalid-title = This link is not valid
unsubscribe-invalid = Check that you have copied the whole link from the message.
unsubscribe-unavailable-title = Please try again
unsubscribe-unavailable = You cannot be unsubscribed right now. Please try again later.

## Dates and sizes

# The time is in UTC. All numbers but the year have two digits.
format-date = { $year }-{ $month }-{ $day } { $hour }:{ $minute } UTC
format-decimal-point = .
# The symbol of a byte, as in MiB.
format-byte = B
