### Mail to readers whose language is unknown.

auto-reply-subject = Auto: { $subject }
auto-reply-no-subject = Automated reply

rejection-subject = Rejected: { $subject }
rejection-body =
    Your message to <{ $address }> was rejected:

    { $reason }

report-body =
    This is a { $title } for { $domain } from { $submitter }.
    You receive it because the domain names your address in its DNS record.

# The purpose of a reply is its PARTSTAT (RFC 5545 §3.2.12).
imip-subject =
    { $purpose ->
        [invite] Invitation
        [update] Updated invitation
        [cancel] Cancelled
        [delegate] Delegated invitation
        [counter] New time proposed
        [declinecounter] Proposed time declined
        [DELEGATED] Delegated
        [ACCEPTED] Accepted
        [DECLINED] Declined
        [TENTATIVE] Tentative
       *[other] Reply
    }: { $title }
