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

reset-subject = A new password for { $login }
reset-body =
    Someone, probably you, has asked for a new password for { $login }.
    Choose it with this link. It works once, for one hour:

    { $link }

    If you did not ask for this, ignore this message. Your password stays as
    it is.
recovery-address-subject = Confirm the recovery address of { $login }
recovery-address-body =
    This address is to receive a link whenever the password of { $login }
    is forgotten. Confirm it with this link, within one day:

    { $link }

    If you do not know this account, ignore this message.
