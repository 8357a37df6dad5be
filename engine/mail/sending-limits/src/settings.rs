//! The `[limits]` section of the settings.

use crate::Subject;
use estafette_directory::{Directory, SendingHold, SendingLimit, UNLIMITED};
use estafette_types::{Address, TimeSpan, settings};

/// Each limit on a rate, with its value.
pub type Rates = [(SendingLimit, u64); SendingLimit::RATES.len()];

settings! {
    /// The default sending limits, and hijack detection. Only mail to other servers is counted. The value
    /// 0 disables a limit or a threshold. `estafette sender limit` and `estafette domain sending`
    /// override the limits for one account or domain.
    #[section("limits")]
    pub struct Settings {
        /// Count outgoing mail, enforce the limits on its rate, and detect hijacked accounts.
        #[scope(Cluster)]
        pub enabled: bool = true,
        /// The most messages of one account in an hour.
        #[scope(Cluster)]
        pub account_messages_per_hour: u32 = 300,
        /// The most messages of one account in 24 hours.
        #[scope(Cluster)]
        pub account_messages_per_day: u32 = 1_000,
        /// The most recipients of one account in an hour.
        #[scope(Cluster)]
        pub account_recipients_per_hour: u32 = 1_000,
        /// The most recipients of one account in 24 hours.
        #[scope(Cluster)]
        pub account_recipients_per_day: u32 = 2_000,
        /// The most first-time recipients of one account in an hour.
        #[scope(Cluster)]
        pub account_new_recipients_per_hour: u32 = 300,
        /// The most first-time recipients of one account in 24 hours.
        #[scope(Cluster)]
        pub account_new_recipients_per_day: u32 = 500,
        /// The most forwarded recipients of one account in an hour.
        #[scope(Cluster)]
        pub account_forwarded_recipients_per_hour: u32 = 2_000,
        /// The most forwarded recipients of one account in 24 hours.
        #[scope(Cluster)]
        pub account_forwarded_recipients_per_day: u32 = 10_000,
        /// The most messages of all accounts of a domain in an hour.
        #[scope(Cluster)]
        pub domain_messages_per_hour: u32 = 3_000,
        /// The most messages of all accounts of a domain in 24 hours.
        #[scope(Cluster)]
        pub domain_messages_per_day: u32 = 10_000,
        /// The most recipients of all accounts of a domain in an hour.
        #[scope(Cluster)]
        pub domain_recipients_per_hour: u32 = 10_000,
        /// The most recipients of all accounts of a domain in 24 hours.
        #[scope(Cluster)]
        pub domain_recipients_per_day: u32 = 20_000,
        /// The most first-time recipients of all accounts of a domain in an hour.
        #[scope(Cluster)]
        pub domain_new_recipients_per_hour: u32 = 3_000,
        /// The most first-time recipients of all accounts of a domain in 24 hours.
        #[scope(Cluster)]
        pub domain_new_recipients_per_day: u32 = 5_000,
        /// The most forwarded recipients of all accounts and aliases of a domain in an hour.
        #[scope(Cluster)]
        pub domain_forwarded_recipients_per_hour: u32 = 10_000,
        /// The most forwarded recipients of all accounts and aliases of a domain in 24 hours.
        #[scope(Cluster)]
        pub domain_forwarded_recipients_per_day: u32 = 50_000,
        /// The first-time recipients in one hour that trigger a hold, unless the account's history
        /// explains them.
        #[scope(Cluster)]
        pub hijack_new_recipients: u32 = 200,
        /// The bounces that trigger a hold, if they also reach `hijack_bounce_percent`.
        #[scope(Cluster)]
        pub hijack_bounces: u32 = 20,
        /// The share of recipients that must bounce for a hold, in percent.
        #[scope(Cluster), between(1, 100)]
        pub hijack_bounce_percent: u32 = 30,
        /// The first-time recipients of spam that trigger a hold. A known recipient counts as half.
        #[scope(Cluster)]
        pub hijack_spam_recipients: u32 = 20,
        /// The different texts to first-time recipients that trigger a hold if they score as spam. A text
        /// with half the score counts as a third.
        #[scope(Cluster), between(0, 20)]
        pub hijack_spam_texts: u32 = 3,
        /// The complaints from `feedback_loops` that trigger a hold, if they are 1% of a day's
        /// recipients. Other complaints must be twice as many, and 10% of the recipients.
        #[scope(Cluster)]
        pub hijack_complaints: u32 = 10,
        /// The From addresses and domains whose authenticated complaints are believed for any recipient.
        /// `*` matches any text. Do not list a domain at which the public can have addresses.
        #[scope(Cluster)]
        pub feedback_loops: Vec<String> =
            ["arf.mail.yahoo.com", "staff@hotmail.com", "*.senderscore.net"].map(str::to_owned).into(),
        /// How long detection ignores an account after its release.
        #[scope(Cluster)]
        pub hijack_grace: TimeSpan = TimeSpan::hours(1),
        /// How long detection holds a message before it returns to its sender. With 0, or under an
        /// operator's hold, the message waits until it is released.
        #[scope(Cluster)]
        pub max_hold_time: TimeSpan = TimeSpan::days(5),
        /// How much older than a hold a second factor, or an administrator that no operator has
        /// appointed, must be to confirm the mailing.
        #[scope(Cluster)]
        pub confirmation_min_age: TimeSpan = TimeSpan::days(7),
        /// The recipient of alerts about held accounts. If empty, the server's postmaster.
        #[scope(Cluster),
            must_be("an email address, or empty", |to| to.is_empty() || Address::parse(to).is_ok())]
        pub alert_address: String = String::new(),
    }
}

impl Settings {
    /// The limits of a subject that has none of its own, in the order of [`SendingLimit::RATES`]. Each may
    /// be [`UNLIMITED`]. A limit of the plan replaces that of these settings.
    ///
    /// A customer gets the default of one domain, or the highest limit that an operator has given to
    /// one of its domains. Adding a domain therefore adds nothing.
    pub fn defaults(&self, directory: &Directory, subject: Subject) -> Rates {
        let mut rates = SendingLimit::RATES.map(|limit| match subject {
            Subject::Account(_) => (limit, self.account_default(limit)),
            Subject::Domain(_) | Subject::Customer(_) => (limit, self.domain_default(limit)),
        });
        let of_plan = subject.plan_rates(directory);
        rates = rates.map(|(limit, default)| (limit, limit.in_plan(of_plan).unwrap_or(default)));
        if let Subject::Customer(customer) = subject {
            for domain in directory.domains_of_customer(customer) {
                let limits = &directory.domain_sending(domain).limits;
                rates = rates.map(|(limit, most)| (limit, most.max(limits.ceiling(limit, 0))));
            }
        }
        rates
    }

    /// The limits in force for a subject, without those of the subjects that enclose it.
    pub fn allowed(&self, directory: &Directory, subject: Subject) -> Rates {
        let limits = subject.limits(directory);
        self.defaults(directory, subject).map(|(limit, default)| (limit, limits.effective(limit, default)))
    }

    /// The limit of an account that has none of its own. It may be [`UNLIMITED`].
    fn account_default(&self, limit: SendingLimit) -> u64 {
        unless_zero(match limit {
            SendingLimit::MessagesPerHour => self.account_messages_per_hour,
            SendingLimit::MessagesPerDay => self.account_messages_per_day,
            SendingLimit::RecipientsPerHour => self.account_recipients_per_hour,
            SendingLimit::RecipientsPerDay => self.account_recipients_per_day,
            SendingLimit::NewRecipientsPerHour => self.account_new_recipients_per_hour,
            SendingLimit::NewRecipientsPerDay => self.account_new_recipients_per_day,
            SendingLimit::ForwardedRecipientsPerHour => self.account_forwarded_recipients_per_hour,
            SendingLimit::ForwardedRecipientsPerDay => self.account_forwarded_recipients_per_day,
            SendingLimit::MessageSize => 0,
        })
    }

    /// The limit of a domain that has none of its own. It may be [`UNLIMITED`].
    fn domain_default(&self, limit: SendingLimit) -> u64 {
        unless_zero(match limit {
            SendingLimit::MessagesPerHour => self.domain_messages_per_hour,
            SendingLimit::MessagesPerDay => self.domain_messages_per_day,
            SendingLimit::RecipientsPerHour => self.domain_recipients_per_hour,
            SendingLimit::RecipientsPerDay => self.domain_recipients_per_day,
            SendingLimit::NewRecipientsPerHour => self.domain_new_recipients_per_hour,
            SendingLimit::NewRecipientsPerDay => self.domain_new_recipients_per_day,
            SendingLimit::ForwardedRecipientsPerHour => self.domain_forwarded_recipients_per_hour,
            SendingLimit::ForwardedRecipientsPerDay => self.domain_forwarded_recipients_per_day,
            SendingLimit::MessageSize => 0,
        })
    }

    /// How long mail waits under `hold`, in milliseconds. `None` means no limit, as for an operator's hold
    /// and for one from a restore, which has no reason.
    pub(crate) fn hold_time_ms(&self, hold: &SendingHold) -> Option<u64> {
        let is_detected = crate::alert::is_detected(hold) && !hold.reason.is_empty();
        Some(self.max_hold_time.millis()).filter(|ms| is_detected && *ms > 0)
    }
}

fn unless_zero(limit: u32) -> u64 {
    if limit == 0 { UNLIMITED } else { limit.into() }
}
