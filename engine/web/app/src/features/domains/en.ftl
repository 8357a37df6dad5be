domains-help = Each domain with its customer, what it holds, and what needs attention.
domains-overview-help = The use of the plan, and what needs attention in this domain.
domains-settings-help = The details of the domain, its other names and its sending limits.
domains-create = New domain
domains-created = { $domain } is created
domains-created-next = Next, publish its DNS records, so that mail finds this server.
domains-name = Domain name
domains-prefix = Username prefix
domains-prefix-help = “shop” gives shop0001, shop0002 and so on. Leave it empty to derive it from the name.
domains-prefix-is = Prefix { $prefix }
domains-quota-is = { $size } per account
domains-administrator = Administrator
domains-administrator-help = This account manages the domain and receives the mail for postmaster and abuse.
domains-filter = Filter the domains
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
domains-delete-title = Delete { $domain }?
domains-delete-body = Its accounts ({ $accounts }) with all their mail and its aliases ({ $aliases }) go with it. Mail and sign-ins are refused at once.
domains-plan-new-customer = The domain gets a customer of its own. To share a plan, add the domain on a customer’s page.
domains-warn-storage = Storage used up
domains-warn-storage-help = Incoming mail is deferred, and senders keep trying for a few days. Delete mail, or ask for a larger plan.
domains-warn-full = { $count ->
    [one] { $count } mailbox nearly full
   *[other] { $count } mailboxes nearly full
}
domains-warn-dns = Check the DNS
domains-warn-stuck = { $count ->
    [one] { $count } message stuck
   *[other] { $count } messages stuck
}
domains-warn-dead = Dead destinations
domains-show-dns = Show the DNS records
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
deleted-help = Deleted accounts and domains keep their mail and settings for a while, and can be restored.
deleted-done = { $name } is deleted.
error-domain-deleted = The domain { $domain } is deleted too. Restore it first.
error-invalid-manager-host = Choose an unused name directly below the domain, such as mail.{ $domain }.
error-not-in-domain = The address must end in @{ $domain }.
deleted-kept = { $days ->
    [0] This cannot be undone, or only for a very short time.
    [one] This can be undone for one day. After that, everything is removed for good.
   *[other] This can be undone for { $days } days. After that, everything is removed for good.
}
domains-state-question = Does it have mailboxes elsewhere?
domains-state-new = No, receive its mail here at once
domains-state-elsewhere = Yes, prepare a migration
domains-state-preparing = Preparing
domains-state-migrating = Migrating
domains-state-live = Live
domains-state-preparing-help = Accounts can be set up and filled. Mail follows the MX records, and is not accepted here.
domains-state-migrating-help = The old server remains responsible for the accounts that have not moved, and for unknown recipients.
domains-state-live-help = Mail for the accounts of this domain is delivered here.
domains-language-of-mail = For invitations, warnings and delivery reports, unless an account chooses its own.
domains-language-default = As the parent domain or the server
error-plan-limit =
    { $case ->
        [unlimited] The plan allows { $allowed_gib } GB of storage, so no quota can be unlimited.
        [excess] { plan-error-holder } has { plan-error-used }; the plan allows { plan-error-allowed }.
       *[growth] The plan allows { plan-error-limit }; this needs { plan-error-needed }. Free some, or ask for a larger plan.
    }
plan-error-holder =
    { $limit ->
        [domains] The customer
       *[other] { $domains ->
            [1] The domain
           *[other] The customer
        }
    }
plan-error-used =
    { $limit ->
        [storage] quotas of { $needed_gib } GB in total
        [domains] { $needed } { $needed ->
            [one] domain
           *[other] domains
        }
        [subdomains] { $needed } { $needed ->
            [one] subdomain
           *[other] subdomains
        }
        [aliases] { $needed } { $needed ->
            [one] alias
           *[other] aliases
        }
       *[mailboxes] { $needed } { $needed ->
            [one] mailbox
           *[other] mailboxes
        }
    }
plan-error-limit =
    { $limit ->
        [storage] { $allowed_gib } GB of storage
        [domains] { $allowed } { $allowed ->
            [one] domain
           *[other] domains
        }
        [subdomains] { $allowed } { $allowed ->
            [one] subdomain
           *[other] subdomains
        }
        [aliases] { $allowed } { $allowed ->
            [one] alias
           *[other] aliases
        }
       *[mailboxes] { $allowed } { $allowed ->
            [one] mailbox
           *[other] mailboxes
        }
    }
plan-error-allowed =
    { $limit ->
        [storage] { $allowed_gib } GB
       *[other] { $allowed }
    }
plan-error-needed =
    { $limit ->
        [storage] { $needed_gib } GB
       *[other] { $needed }
    }
error-address-pattern = An address is not a pattern: “{ $name }” would match only itself. Use subaddresses such as shop+anything@, or the catch-all.
domains-proof-by-none = Not proven
