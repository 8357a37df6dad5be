customers-help = A customer owns domains and holds one plan for all of them.
customers-customer-help = The customer’s domains and its use of the plan.
customers-create = New customer
customers-empty = No customers yet
customers-empty-help = Create a customer, then add its domains.
customers-extra-storage = Extra storage
customers-external-id = External ID
customers-extra-mailboxes = Extra mailboxes
customers-no-plan = The plan was deleted
customers-suspended-help = Nobody can sign in to this customer’s domains, and senders are told to try again later.
customers-suspended-done = { $name } is suspended.
customers-resumed-done = { $name } is active again.
customers-removal-help = A suspension covers all domains. A customer can be deleted once its domains are deleted for good.
customers-delete-title = Delete { $name }?
customers-delete-body = Its extras and sending limits are lost. This cannot be undone.
error-unknown-customer = This customer does not exist.
error-directory-budget = The directory budget of your organization is used up. Remove aliases, list entries or rules, or ask your provider for more.
error-account-budget = This account has used up its share of the directory budget. Remove list entries or rules, or ask your provider for more.
error-record-too-large = This list would be too large. Divide it, or remove entries.
error-too-many-messages = The account has reached its limit on the number of messages. Delete some.
error-has-domains = The customer still owns { $domain }. Delete its domains for good first.
error-plan-held = The customer { $name } holds this plan. Give it another plan first.
error-customer-plan = A further domain shares the plan of its customer.
error-last-administrator = Nobody could administer { $domain } any more. Appoint another administrator first.
error-imposed = An operator has imposed a restriction here. Only an operator can lift it.
error-quota-below-use = The account stores more mail than this. Delete mail first.
customers-pool-title = Source addresses
customers-pool = Address pool
customers-pool-help = A pool from the settings file. All mail of this customer then leaves from it, including forwards and queued mail. If empty, the pools of its domains apply.
customers-pool-apply = Set the pool
customers-budgets-title = Budgets
customers-budgets-help = Accounts, aliases, filter lists, rules and shares all count in the directory. Once its budget is used up, nothing is lost, but no more can be added.
customers-directory = Space in the directory
customers-largest-account = The largest account is { $name }, with { $size }.
customers-directory-budget = Directory budget
customers-messages = Messages per account
customers-messages-help = By default 10,000, and one more for each 4 KiB of the account’s quota; 10 million with unlimited storage. The only customer of a server has no default.
customers-budget-default = Default
customers-budgets-apply = Set the budgets
customers-connections-title = Sessions and connections
customers-connections-help = The present use of the customer’s shares on each node. Beyond a share, further logins are refused and outgoing mail waits.
customers-connections-unreachable = Node { $node } did not respond, so its connections are not shown.
customers-connections-node = Node
customers-connections-sessions = Mail sessions
customers-connections-https = HTTPS connections
customers-connections-http = HTTP connections
customers-connections-outgoing = Outgoing connections
customers-via = Reseller: { $reseller }
customers-suspension-imposed = Your provider has suspended this customer. Only it can end the suspension.
customers-deleted-help = The domains of your customers that were deleted and can still be restored.
resellers-title = Resellers
resellers-help = A reseller creates customers within its allowance, and sees only those. It can be removed once it has no customers.
resellers-add = Add a reseller
resellers-empty = No resellers yet
resellers-edit = Change the allowance
resellers-allowance-of = Allowance of { $name }
resellers-remove-title = Remove the reseller { $name }?
resellers-removed = Reseller removed.
resellers-plans = Plans that it may assign
resellers-customers = Customers
resellers-domains = Domains
resellers-mailboxes = Mailboxes
resellers-storage_bytes = Storage
resellers-unlimited = No limit
resellers-no-limit = { $label }: no limit
resellers-counting = Each customer counts with all that its plan and its extras allow, even if it uses less.
resellers-any-domain = Accept domains without a proof of ownership
resellers-any-domain-help = Otherwise such a domain stays in preparation, and cannot send. A live domain gets the mail that any customer sends to it.
resellers-own = Your allowance
resellers-no-plans = Your provider has not given you a plan to assign yet.
resellers-of-customer = Resale
resellers-reseller = Reseller
resellers-none = None: served by the provider
resellers-assign = Assign
resellers-take-title = Take this customer from { $name }?
resellers-take-body = The reseller loses all access, and open invitations are revoked. This page then lists the passwords, forwards and grants that it has set, so that you can revoke them.
support-accounts-title = Support
support-accounts-help = Support diagnoses, answers tickets and views the settings of all customers. It cannot read mail or change settings, and the audit log shows what it opens.
support-accounts-add = Add a support account
support-accounts-remove-title = Remove the support account { $name }?
support-accounts-removed = Support account removed.
error-unknown-reseller = This reseller does not exist.
error-fixed-role = Resellers and support have accounts of their own, whose role cannot be changed. Create another account.
error-has-customers = The reseller still has the customer { $name }. Assign its customers to somebody else first.
error-allowance-exceeded =
    The allowance of { $reseller } for { $total ->
        [customers] customers
        [domains] domains
        [mailboxes] mailboxes
       *[storage] storage
    } is { $allowed }, but this would need { $needed }.
error-allowance-needs-limit =
    The allowance of { $reseller } limits { $total ->
        [domains] domains
        [mailboxes] mailboxes
       *[storage] storage
    }, so the plans of its customers must too.
error-foreign-name = The name { $name } is not available. Ask your provider.
error-mx-elsewhere = The DNS does not prove the ownership of { $name }. It needs the TXT record { $record } with the value { $value }.
