queue-help = Mail that has been accepted and is not delivered yet. The server retries by itself; step in when the cause is fixed, or when the mail should not leave.
queue-by-destination = By destination
queue-by-sender = By sender
queue-messages = Messages
queue-busiest = Busiest senders
queue-destination = Destination
queue-sender = Sender
queue-null-sender = Delivery notices
queue-oldest = Oldest
queue-last-reply = Last reply
queue-untried = Not tried yet
queue-empty = The queue is empty
queue-empty-help = Mail appears here while it cannot be delivered.
queue-truncated = The queue is long: these figures cover its first { $count } messages. Actions apply to all.
queue-missing = Some shards do not answer, so their messages are missing here.
error-queue-incomplete = A part of the queue could not be reached. Repeat the action later.
queue-retry = Retry now
queue-bounce = Cancel with a notice
queue-delete = Cancel without a notice
queue-keep = Keep in the queue
queue-cancel-title = { $count ->
    [one] Cancel { $count } message?
   *[other] Cancel { $count } messages?
}
queue-bounce-body = This mail will not be delivered, and its senders are told so. This cannot be undone.
queue-delete-body = This mail will not be delivered, and nobody is told. This cannot be undone.
queue-message = Queued message
queue-details = Details
queue-id = Queue ID
queue-recipients = Recipients
queue-recipient-list = { $more ->
    [0] { $first }
   *[other] { $first } and { $more } more
}
queue-arrived = Arrived
queue-attempts = Attempts
queue-next = Next attempt
queue-held = Held
queue-transcript = Last attempt for { $destination }
queue-state-waiting = Waiting
queue-state-delivered = Delivered
queue-state-relayed = Handed over
queue-state-failed = Failed
queue-state-expired = Expired
queue-count-hour = Recipients, last hour
queue-count-day = Last 24 hours
queue-count-new = New recipients
queue-count-forwarded = Forwarded
queue-count-bounces = Refused
queue-stop = Stop
queue-release = Let send
queue-is-stopped = Stopped
queue-stopped = The outgoing mail of { $name } now stays in the queue.
queue-released = { $name } can send again, and the held mail is leaving.
queue-no-senders = No outgoing mail was counted in the last 24 hours
queue-no-senders-help = Accounts appear here when they write to other servers, if sending limits are switched on.
