domains-general = General
domains-created-label = Created
domains-created-on = Created on { $created }
domains-when-by = { $date } { $name ->
    [console] on the command line
   *[other] by { $name }
}
domains-administrator-change = A username or an address. The default addresses, such as postmaster, follow a change.
domains-contact = Contact address
domains-contact-help = Where the operator can reach you, preferably outside this domain.
domains-default-quota = Default quota
domains-default-quota-help = New accounts get this quota. Existing ones keep theirs.
domains-address-book = Shared directory
domains-address-book-help = Users see the name and main address of every account of the domain among their contacts.
domains-parent = Subdomain of
domains-removal = Suspend or delete
domains-delete = Delete the domain
domains-plan-is = Plan “{ $plan }”
domains-plan-shared = All domains of the customer share these limits. Its administrator does not count as a mailbox.
domains-storage-used = Storage in use
domains-storage-promised = Sum of the quotas
domains-show-accounts = Show the accounts
domains-aliases = Domain aliases
domains-aliases-help = Every address of { $domain } also works with these names.
domains-aliases-none = This domain has no other name.
domains-aliases-ask = The operator adds and removes domain aliases.
domains-alias-new = New domain alias
domains-alias-remove = Remove { $name }?
domains-alias-remove-body = Mail to this name is refused from now on, and its DKIM keys are lost.
domains-alias-still-named = These addresses still pass mail to { $name }, which is no longer hosted here: { $lists }
domains-subdomains-help = A subdomain has accounts and aliases of its own, and shares this domain’s plan.
domains-subdomain-new = New subdomain
domains-left = { $count ->
    [0] The plan allows no more.
   *[other] The plan allows { $count } more.
}
limits-title = Sending limits
limits-domain-help = They apply to the domain and its subdomains together, within the limits of the customer. An empty field keeps the inherited limit.
limits-account-help = They apply to mail that leaves this server. An empty field keeps the inherited limit.
limits-not-enforced = Limits on the amount of mail are switched off on this server.
limits-held = This account’s outgoing mail is held
limits-now = In force: { $limit }. Used: { $used }.
limits-shared = In force: { $limit }, shared with other domains. Used here: { $used }.
limits-idle = Once switched on: { $limit }.
limits-max-message-size = Largest message
limits-size-help = In force: { $size }, for incoming and outgoing mail. The operator sets it.
limits-messages-per-hour = Messages per hour
limits-messages-per-day = Messages per day
limits-recipients-per-hour = Recipients per hour
limits-recipients-per-day = Recipients per day
limits-new-recipients-per-hour = New recipients per hour
limits-new-recipients-per-day = New recipients per day
limits-forwarded-recipients-per-hour = Forwarded recipients per hour
limits-forwarded-recipients-per-day = Forwarded recipients per day
limits-customer-help = They apply to all domains of the customer together. An empty field keeps the inherited limit.
limits-restored = held after a restore
limits-scheduled = Messages scheduled for later: { $count }
deleted-accounts = Deleted accounts
deleted-domains = Deleted domains
deleted-domain = Deleted domain
deleted-no-accounts = No deleted accounts
deleted-no-domains = No deleted domains
deleted-empty-help = What you delete appears here for as long as it can be restored.
deleted-when = Deleted
deleted-until = Kept until
deleted-ask = Ask an administrator or the operator to restore it.
deleted-restore = Restore
deleted-other-plan = Restore on another plan
deleted-restored = { $name } is restored.
deleted-purge = Delete for good
deleted-purge-title = { $count ->
    [one] Delete this for good?
   *[other] Delete these { $count } for good?
}
deleted-purge-body = All mail and settings of { $names } will be lost. This cannot be undone.
deleted-keep = Days for which a deletion can be undone
deleted-keep-help = Whatever was deleted longer ago is removed for good, with all its mail.
deleted-shorten = Shorten the time?
domains-hosts = Host names and language
domains-hosts-own = The domain’s own host names
domains-hosts-help = Optional. Publish the records that the DNS screen then shows. Until a name works, mail apps and links use the server’s name.
domains-host-imap = Host name for IMAP
domains-host-pop = Host name for POP3
domains-host-smtp = Host name for sending (SMTP)
domains-host-webmail = Host name for these pages
domains-host-works = { $name } is in use.
domains-host-waits = { $name } is not in use yet. It must lead to this server and have a certificate.
dns-purpose-mail-host = Mail host
dns-purpose-mail-host-help = Leads mail apps to this server under the domain’s own name.
dns-purpose-manager = Manager
dns-purpose-manager-help = Leads to these pages under the domain’s own name.
plans-without = Features left out
plans-features-help = No domain or account on this plan can use a feature that is not ticked. Open sessions end at once. Existing team mailboxes, rooms, retention rules, legal holds and journals stay.
plans-rates = Sending limits
plans-rates-help = They count mail to other servers. An empty field keeps the server’s default.
plans-account-limits = For each account
plans-customer-limits = For a whole customer
plans-rate-default = Default
plans-rates-set = { $label } ({ $count ->
    [0] defaults
    [one] one limit
   *[other] { $count } limits
})
plans-rate = { $kind ->
    [messages] Messages
    [recipients] Recipients
    [new_recipients] New recipients
   *[forwarded_recipients] Forwarded recipients
} { $period ->
    [hour] per hour
   *[day] per day
}
domains-proof = Proof of ownership
domains-proof-by-txt = TXT record
domains-proof-by-mx = MX record
domains-proof-by-parent = Parent domain
domains-proof-by-operator = Waived by an operator
domains-proof-by-reseller = Waived for the reseller
domains-proof-by-earlier = In service before proofs were recorded
domains-proof-title = Prove that { $name } is yours
domains-proof-help = Until it is proven, the domain receives and sends no mail. Publish this TXT record in its DNS zone; the server looks for it regularly. The proof does not change where the domain’s mail goes.
domains-proof-first = The domain receives and sends mail only once a DNS record proves that it is yours.
domains-proof-record = Name of the TXT record
domains-proof-value = Value
domains-proof-provisional = Another customer has entered { $claimed } too. This domain has a provisional name until its record is found.
domains-proof-check = Check now
domains-proof-missing = The record was not found. A change in the DNS can take some time.
domains-proof-done = { $name } is no longer only a claim.
domains-proof-waive = Waive the proof
domains-proof-waive-help = Do this only if you know that { $name } belongs to this customer. It can then send in that name, and get what other customers send to it.
domains-proof-waive-choice = You vouch that the name belongs to this customer. Otherwise the domain receives and sends no mail until a DNS record proves that.
domains-proof-withdraw = Withdraw the claim
domains-contest-title = Another customer claims { $name }
domains-contest-help = That claim is not proven. The name goes to the customer who proves it first; the other domain has a provisional name, and keeps its accounts.
domains-contest = Claim it too
error-name-claimed = Another customer claims { $name }, but has not proven it.
error-unproven-name = { $name } is not proven yet. Its overview shows the record to publish.
