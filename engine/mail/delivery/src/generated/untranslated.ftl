### Mail to operators, and to readers whose language is unknown.

auto-reply-subject = Auto: { $subject }
auto-reply-no-subject = Automated reply

rejection-subject = Rejected: { $subject }
rejection-body =
    Your message to <{ $address }> was rejected:

    { $reason }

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

report-body =
    This is a { $title } for { $domain } from { $submitter }.
    You receive it because the domain names your address in its DNS record.

# The purpose of a reply is its PARTSTAT (RFC 5545 §3.2.12).
imip-subject =
    { $purpose ->
        [invite] Invitation
        [update] Updated invitation
        [cancel] Cancelled
        [ACCEPTED] Accepted
        [DECLINED] Declined
        [TENTATIVE] Tentative
       *[other] Reply
    }: { $title }
