## The composer

compose-discard-action = Discard
compose-sign-out-title = Sign out with an unfinished message?
compose-sign-out-body = A message could not be saved, or is open in another tab. Changes that the server does not have will be lost.
compose-early = Your first words
compose-opening = Opening the message… You can already type.
compose-not-opened = The message could not be opened. { $reason }

## Sending

compose-too-late = It is too late: the message has been sent.
compose-go-back = Go back

## Delivery

delivery-title = Delivery
delivery-summary = Delivered to { $done } of { $count } recipients
delivery-held = This message will be sent on { $time }.
delivery-delete-title =
    { $count ->
        [one] Delete a message that waits to be sent?
       *[other] Delete { $count } messages that wait to be sent?
    }
delivery-delete-body = The sending will be cancelled.
delivery-delete = Delete and do not send
delivery-restored = Held after a restore from a backup, because it may have been sent already. To send it yourself, cancel it first.
delivery-scheduled = Scheduled messages
delivery-scheduled-for = Will be sent on { $time }
delivery-cancel-named = Cancel the sending of { $name }
delivery-cancelled = The message will not be sent.
delivery-cancel = Cancel and edit
delivery-waiting = Waiting
delivery-delivered = Delivered
delivery-relayed = Delivered to their server
delivery-sent = Sent
delivery-failed = Failed
delivery-next = Next attempt: { $time }.
delivery-reason-address = This address does not exist, or no longer receives mail.
delivery-reason-domain = The domain of this address does not exist, or receives no mail.
delivery-reason-full = The recipient’s mailbox is full.
delivery-reason-size = The message is too large for the recipient’s server.
delivery-reason-unreachable = The recipient’s server could not be reached.
delivery-reason-policy = A security or spam rule has stopped the message.
compose-sending-off = Sending is switched off for this account.
