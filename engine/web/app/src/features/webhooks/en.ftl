webhooks-help = Webhooks tell other systems, such as billing, about changes, full mailboxes and held mail. Each request is signed, and is retried for three days.
webhooks-empty = No webhooks
webhooks-empty-help = Add the URL of a receiver that verifies Standard Webhooks.
webhooks-add = Add a webhook
webhooks-edit = Edit the webhook
webhooks-url = URL
webhooks-url-help = A public https:// address. Redirects are not followed.
webhooks-of-reseller = Only the customers of { $name }
webhooks-events = Events
webhooks-all = All types
webhooks-some = Selected types
webhooks-choose-one = Select at least one type.
webhooks-types =
    { $count ->
        [one] { $count } type
       *[other] { $count } types
    }
webhooks-group-abuse = Abuse
webhooks-group-quota = Storage
webhooks-group-customers = Customers
webhooks-group-domains = Domains
webhooks-group-accounts = Accounts
webhooks-group-aliases = Aliases
webhooks-group-plans = Plans
webhooks-last-delivery = Last delivery
webhooks-state-active = Active
webhooks-state-failing = Failing
webhooks-state-paused = Paused
webhooks-state-needs-secret = Needs a new secret
webhooks-state-suspended = Reseller disabled
webhooks-needs-secret = The server was restored from a backup. Events wait until the secret is replaced.
webhooks-first-failure = First failure:
webhooks-last-error = Last error: { $error }
webhooks-retrying =
    { $count ->
        [one] { $count } event is being retried.
       *[other] { $count } events are being retried.
    }
webhooks-given-up =
    { $count ->
        [one] { $count } event was given up.
       *[other] { $count } events were given up.
    }
webhooks-show-given-up = Events given up
webhooks-given-up-help = These are the latest events that the receiver will never get. The audit log shows the changes at these times.
webhooks-expired = Events that expired with the audit log
webhooks-type = Type
webhooks-time = Time
webhooks-id = ID
webhooks-test = Send a test event
webhooks-test-accepted = The receiver accepted the test event.
webhooks-test-failed = The test event was not accepted.
webhooks-retry = Retry now
webhooks-retried = The failed events are being sent again.
webhooks-pause = Pause
webhooks-resume = Resume
webhooks-rotate = Replace the secret
webhooks-overlap = The present secret
webhooks-overlap-day = Keep it for one day
webhooks-overlap-day-help = Requests are signed with both secrets while you update the receiver.
webhooks-overlap-none = Stop using it now
webhooks-overlap-none-help = Choose this if somebody else may know it.
webhooks-secret = Signing secret
webhooks-secret-help = The receiver needs this secret to verify the requests.
webhooks-delete = Delete the webhook?
webhooks-delete-body = { $url } gets no more events, not even those that are waiting.
error-unknown-webhook = This webhook does not exist.
error-invalid-webhook-url = Enter an https:// URL without a password, on port 443 or above 1023.
error-private-webhook-url = This address is not public. An operator can allow its network in the setting egress.allow_networks.
error-webhook-needs-reseller = Name a reseller that can sign in.
error-too-many-webhook-tests = Too many test events were sent. Try again in a minute.
audit-action-webhook-create = Webhook created
audit-action-webhook-change = Webhook changed
audit-action-webhook-secret = Webhook secret replaced
audit-action-webhook-delete = Webhook deleted
audit-action-account-quota-level = Mailbox at another storage level
audit-field-event-types = Event types
audit-field-for-reseller = Reseller
audit-field-used-bytes = Storage used
audit-field-quarantine-digest = Daily quarantine digest
