sender-name = Mail service

quota-warning-subject = Your mailbox is { $percent }% full
quota-warning-body =
    The mailbox { $address } uses { $used } of its { $quota }.

    When it is full, new mail is delayed, and after some days it is returned
    to its senders. To free space, empty Trash and Junk and delete large
    messages, or ask your administrator for a larger quota.

    This page shows what takes up the space:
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
