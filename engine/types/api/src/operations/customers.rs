//! The operations on customers and their LDAP servers.

use super::macros::operations;

operations! {
    tag: "customers";

    /// Lists the customers that the caller may see. The sort keys are `created` (the default) and
    /// `name`.
    ListCustomers() {
        route: GET "/customers",
        query: ListQuery,
        request: none,
        response: 200 page(CustomerInfo),
        subject: None,
        who: Administrator,
        token: Area(Domains),
        open_to: [Support, BillingToken, SignInLink],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Lists what the customers use, for a billing system. The sort keys are `created` (the default) and
    /// `name`. The search also finds an external ID.
    ListCustomerUsage() {
        route: GET "/customer-usage",
        query: ListQuery,
        request: none,
        response: 200 page(CustomerUsage),
        subject: None,
        who: Seller,
        token: Area(Domains),
        open_to: [BillingToken],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Brings plans, customers, domains, accounts and aliases to a declared state, and returns the
    /// difference. A state with an error changes nothing; the error's field names the entry, as in
    /// `accounts[7]`.
    ApplyState() {
        route: POST "/apply",
        query: none,
        request: json(DeclaredState),
        response: 200 json(AppliedState),
        subject: None,
        who: Operator,
        token: AllAreas,
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Long,
        served: AfterBarrier,
    }

    /// Creates a customer without domains. A customer that a reseller creates belongs to that
    /// reseller.
    CreateCustomer() {
        route: POST "/customers",
        query: none,
        request: json(NewCustomer),
        response: 201 json(CustomerInfo),
        subject: None,
        who: Seller,
        token: Area(Domains),
        open_to: [BillingToken],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Returns a customer with its use of the plan.
    ShowCustomer(customer: String) {
        route: GET "/customers/{customer}",
        query: none,
        request: none,
        response: 200 json(CustomerInfo),
        subject: Customer,
        who: Administrator,
        token: Area(Domains),
        open_to: [Support, BillingToken, SignInLink],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Returns a customer's present sessions, HTTP connections and outgoing connections on each node,
    /// with its shares.
    ShowCustomerConnections(customer: String) {
        route: GET "/customers/{customer}/connections",
        query: none,
        request: none,
        response: 200 json(CustomerConnections),
        subject: Customer,
        who: Administrator,
        token: Area(Domains),
        open_to: [Support, SignInLink],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Changes, suspends or resumes a customer. A new plan, or fewer extras, must cover its usage.
    ChangeCustomer(customer: String) {
        route: PATCH "/customers/{customer}",
        query: none,
        request: json(CustomerUpdate),
        response: 200 json(CustomerInfo),
        subject: Customer,
        who: Seller,
        token: Area(Domains),
        open_to: [BillingToken],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Replaces the budgets of a customer. A budget may be lower than its use; the customer then keeps
    /// everything, and only cannot add more.
    SetCustomerBudgets(customer: String) {
        route: PUT "/customers/{customer}/budgets",
        query: none,
        request: json(CustomerBudgets),
        response: 200 json(CustomerInfo),
        subject: Customer,
        who: Operator,
        token: Area(Domains),
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Deletes a customer whose domains have all been purged.
    DeleteCustomer(customer: String) {
        route: DELETE "/customers/{customer}",
        query: none,
        request: none,
        response: 200 json(Empty),
        subject: Customer,
        who: Seller,
        token: Area(Domains),
        open_to: [BillingToken],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Shows the LDAP server of a customer, and its latest sync and dry run.
    ShowLdap(customer: String) {
        route: GET "/customers/{customer}/ldap",
        query: none,
        request: none,
        response: 200 json(LdapStatus),
        subject: Customer,
        who: Administrator,
        token: Area(Domains),
        open_to: [Support, SignInLink],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Sets the LDAP server of a customer. The server is not contacted.
    SetLdap(customer: String) {
        route: PUT "/customers/{customer}/ldap",
        query: none,
        request: json(LdapUpdate),
        response: 200 json(LdapStatus),
        subject: Customer,
        who: CustomerAdministrator,
        token: Never,
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Removes the LDAP server of a customer.
    ///
    /// Its accounts become local accounts without a password, and those that have left are
    /// disabled. Mail and aliases stay.
    RemoveLdap(customer: String) {
        route: DELETE "/customers/{customer}/ldap",
        query: none,
        request: none,
        response: 200 json(Empty),
        subject: Customer,
        who: CustomerAdministrator,
        token: Never,
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Lists what a run has skipped, and then its changes. The list has no sort keys.
    ListLdapRun(
        customer: String,
        /// The `started_ms` of the latest sync or dry run.
        run: u64,
    ) {
        route: GET "/customers/{customer}/ldap/runs/{run}",
        query: ListQuery,
        request: none,
        response: 200 page(LdapItem),
        subject: Customer,
        who: Administrator,
        token: Area(Domains),
        open_to: [Support, SignInLink],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Starts a sync or a dry run, and waits up to 20 seconds for its end.
    ///
    /// If `finished_ms` is `null`, the run goes on, and `GET /customers/{customer}/ldap` shows its
    /// result. The status is 200 even if it failed.
    SyncLdap(customer: String) {
        route: POST "/customers/{customer}/ldap/sync",
        query: none,
        request: json(LdapSyncRequest),
        response: 200 json(LdapRun),
        subject: Customer,
        who: CustomerAdministrator,
        token: Never,
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Long,
        served: AfterBarrier,
    }

    /// Tests settings without saving them: connects, binds, and reads the first few users. The
    /// status is 200 even if it failed.
    TestLdap(customer: String) {
        route: POST "/customers/{customer}/ldap/test",
        query: none,
        request: json(LdapUpdate),
        response: 200 json(LdapTest),
        subject: Customer,
        who: CustomerAdministrator,
        token: Never,
        open_to: [],
        recent_sign_in: Always,
        audit: Nothing,
        duration: Long,
        served: AfterBarrier,
    }

    /// Gives a customer to a reseller, or returns it to the provider. The former reseller loses all
    /// access, and the open invitations and reset links of the customer's accounts are revoked.
    SetCustomerReseller(customer: String) {
        route: PUT "/customers/{customer}/reseller",
        query: none,
        request: json(CustomerReseller),
        response: 200 json(CustomerInfo),
        subject: Customer,
        who: Operator,
        token: Never,
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }
}
