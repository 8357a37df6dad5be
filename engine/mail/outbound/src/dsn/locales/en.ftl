# The human-readable part of a DSN. Line breaks within a message are replaced by word wrapping.

subject-failure = Undelivered Mail Returned to Sender
subject-delay = Delayed Mail (still being retried)
subject-success = Successful Mail Delivery Report

greeting = This is the mail system at { $host }.
intro-failure = Your message could not be delivered to one or more recipients.
intro-delay = Your message could not yet be delivered to one or more recipients.
    This is a warning only. You do not need to resend your message.
intro-success = This is the delivery report that you requested for your message.
retry-until = Delivery will be retried until { $date }.
attached-message = The message is attached below.
attached-headers = The headers of the message are attached below.
queue-id = Queue ID, for your mail provider: { $id }

delivered = The message was delivered to the mailbox.
relayed = The message was relayed to a server that does not send delivery reports.
expired = The delivery time expired after repeated attempts.
remote-reply = { $server } said: { $reply }
local-reply = Details: { $reply }

# A cause is always shown. The advice follows it only if delivery has failed for good.
cause-recipient = The address does not exist, or its mailbox is closed.
advice-recipient = Check the spelling of the address.
cause-domain = The domain of the address (the part after the @) does not exist or accepts no mail.
advice-domain = Check the spelling of the domain.
cause-quota = The recipient's mailbox is full.
advice-quota = Tell the recipient by other means, and send the message again later.
cause-size = The message is larger than the recipient's server allows.
advice-size = Send it again with smaller attachments, or with a link to them.
cause-policy = A rule of the recipient's server did not let the message in.
advice-policy = The cause can be the text, a link or an attachment. If the details below do not help,
    ask the recipient to contact their mail provider.
cause-reputation = The recipient's server currently limits or blocks mail from our server or from
    your domain.
advice-reputation = The address itself may be correct. Forward this report to your mail provider.
cause-authentication = The receiving server could not verify that our server may send this message.
advice-authentication = The DNS records of your domain (SPF, DKIM, DMARC) may be wrong. Forward this
    report to your mail provider.
cause-tls = The message must be sent over a secure connection, and the recipient's server did not
    offer a valid one.
advice-tls = Ask the recipient to contact their mail provider.
cause-connection = The recipient's server could not be reached.
advice-connection = Check the spelling of the domain. If it is correct, send the message again later.
cause-loop = The message was forwarded in a loop.
advice-loop = Ask the recipient to check the forwarding of their mail.
cause-cancelled = The administrator of our server cancelled the delivery.
advice-cancelled = To learn more, forward this report to your mail provider.
cause-other = The message was not accepted.
advice-other = If the details below do not help, forward this report to your mail provider.
