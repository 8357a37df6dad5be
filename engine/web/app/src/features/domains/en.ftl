domains-help = Each domain with the use of its plan, and what needs attention.
domains-overview-help = The use of the plan, and what needs attention in this domain.
domains-settings-help = The details of the domain, its other names and its sending limits.
domains-general = General
domains-create = New domain
domains-created = { $domain } is created
domains-created-next = Next, publish its DNS records, so that mail finds this server.
domains-created-label = Created
domains-created-on = Created on { $created }
domains-when-by = { $date } { $name ->
    [console] on the command line
   *[other] by { $name }
}
domains-name = Domain name
domains-prefix = Username prefix
domains-prefix-help = “shop” gives shop0001, shop0002 and so on. Leave it empty to derive it from the name.
domains-prefix-is = Prefix { $prefix }
domains-quota-is = { $size } per account
domains-administrator = Administrator
domains-administrator-help = This account manages the domain and receives the mail for postmaster and abuse.
domains-administrator-change = A username or an address. The default addresses, such as postmaster, follow a change.
domains-contact = Contact address
domains-contact-help = Where the operator can reach you, preferably outside this domain.
domains-default-quota = Default quota
domains-default-quota-help = New accounts get this quota. Existing ones keep theirs.
domains-address-book = Shared directory
domains-address-book-help = Users see the name and main address of every account of the domain among their contacts.
domains-parent = Subdomain of
domains-filter = Filter the domains
domains-search = Find a domain, an account or an alias
domains-search-example = A name, an address or a part of one
domains-found = Found: { $kind }
domains-found-none = Nothing found.
domains-found-more = There are more. Type further letters.
domains-empty = No domains yet
domains-empty-help = Create a domain to start receiving mail.
domains-active = Active
domains-suspended = Suspended
domains-suspended-help = While a domain is suspended, nobody can sign in to it, and senders are told to try again later.
error-suspended-with = { domains-suspended-with }
domains-suspended-with = This domain is suspended with { $name }, and cannot be resumed alone.
domains-suspend = Suspend
domains-resume = Resume
domains-suspended-done = { $domain } is suspended.
domains-resumed-done = { $domain } is active again.
domains-removal = Suspend or delete
domains-delete = Delete the domain
domains-delete-title = Delete { $domain }?
domains-delete-body = Its accounts ({ $accounts }) with all their mail and its aliases ({ $aliases }) go with it. Mail and sign-ins are refused at once.
domains-plan-is = Plan “{ $plan }”
domains-plan-new-customer = The domain gets a customer of its own. To share a plan, add the domain on a customer’s page.
domains-plan-shared = All domains of the customer share these limits. Its administrator does not count as a mailbox.
domains-storage-used = Storage in use
domains-storage-promised = Sum of the quotas
domains-warn-storage = Storage used up
domains-warn-storage-help = Incoming mail is deferred, and senders keep trying for a few days. Delete mail, or ask for a larger plan.
domains-warn-full = { $count ->
    [one] { $count } mailbox nearly full
   *[other] { $count } mailboxes nearly full
}
domains-warn-full-help = A full mailbox receives no mail. Raise its quota, or ask its owner to delete mail.
domains-warn-dns = Check the DNS
domains-warn-dns-help = Missing or wrong: { $records }. Mail may not arrive, or be taken for spam.
domains-warn-dns-hosts = The records of the server’s own names are faulty. Tell the operator.
domains-warn-stuck = { $count ->
    [one] { $count } message stuck
   *[other] { $count } messages stuck
}
domains-warn-stuck-help = Delivery has been pending for more than an hour. The message log gives the reason.
domains-warn-dead = Dead destinations
domains-warn-dead-help = A destination of { $names } is deleted or accepts no mail.
domains-show-aliases = Show the aliases
domains-show-accounts = Show the accounts
domains-show-dns = Show the DNS records
domains-show-log = Open the log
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

plans-help = A plan limits all domains of a customer together. A plan in use cannot be deleted.
plans-plan = Plan
plans-create = New plan
plans-storage = Storage
plans-mailboxes = Mailboxes
plans-aliases = Aliases
plans-max-domains = Domains per customer
plans-subdomains = Subdomains
plans-used-by = Used by
plans-domains = { $count ->
    [one] { $count } domain
   *[other] { $count } domains
}
plans-limits = Limits
plans-limits-help = An empty field sets no limit. A customer above a new limit keeps what it has.
plans-overcommit = Allow overcommitment
plans-overcommitted = Overcommitment
plans-overcommit-help = The quotas may add up to more than the storage. When real use reaches it, incoming mail is deferred.
plans-empty = No plans yet
plans-empty-help = Every domain needs a plan. Create one first.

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

deleted-help = Deleted accounts and domains keep their mail and settings for a while, and can be restored.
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
deleted-done = { $name } is deleted.
deleted-purge = Delete for good
deleted-purge-title = { $count ->
    [one] Delete this for good?
   *[other] Delete these { $count } for good?
}
deleted-purge-body = All mail and settings of { $names } will be lost. This cannot be undone.
deleted-keep = Days for which a deletion can be undone
deleted-keep-help = Whatever was deleted longer ago is removed for good, with all its mail.
deleted-shorten = Shorten the time?
error-domain-deleted = The domain { $domain } is deleted too. Restore it first.
error-invalid-manager-host = Choose an unused name directly below the domain, such as mail.{ $domain }.
error-not-in-domain = The address must end in @{ $domain }.
deleted-kept = { $days ->
    [0] This cannot be undone, or only for a very short time.
    [one] This can be undone for one day. After that, everything is removed for good.
   *[other] This can be undone for { $days } days. After that, everything is removed for good.
}
domains-hosts = Host names and language
domains-hosts-own = The domain’s own host names
domains-hosts-help = Optional. Publish the records that the DNS screen then shows. Until a name works, mail apps and links use the server’s name.
domains-host-imap = Host name for IMAP
domains-host-pop = Host name for POP3
domains-host-smtp = Host name for sending (SMTP)
domains-host-webmail = Host name for these pages
domains-host-works = { $name } is in use.
domains-host-waits = { $name } is not in use yet. It must lead to this server and have a certificate.
domains-language-help = The language of invitations, warnings and delivery reports for accounts that have chosen none.
dns-purpose-mail-host = Mail host
dns-purpose-mail-host-help = Leads mail apps to this server under the domain’s own name.
dns-purpose-manager = Manager
dns-purpose-manager-help = Leads to these pages under the domain’s own name.
domains-state-question = Does it have mailboxes elsewhere?
domains-state-new = No, receive its mail here at once
domains-state-elsewhere = Yes, prepare a migration
domains-state-preparing = Preparing
domains-state-migrating = Migrating
domains-state-live = Live
domains-state-preparing-help = Accounts can be set up and filled. Mail follows the MX records, and is not accepted here.
domains-state-migrating-help = The old server remains responsible for the accounts that have not moved, and for unknown recipients.
domains-state-live-help = Mail for the accounts of this domain is delivered here.
