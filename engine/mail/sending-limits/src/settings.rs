//! The `[limits]` section of the settings.

use crate::Subject;
use estafette_directory::{Directory, SendingHold, SendingLimit, UNLIMITED};
use estafette_types::{Address, OutOfRange, TimeSpan, check_range};
use serde::{Deserialize, Serialize};

/// Each limit on a rate, with its value.
pub type Rates = [(SendingLimit, u64); SendingLimit::RATES.len()];

/// The default sending limits, and hijack detection. Only mail to other servers is counted. The
/// value 0 disables a limit or a threshold.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Settings {
    /// Count outgoing mail, enforce the limits on its rate, and detect hijacked accounts.
    pub enabled: bool,
    /// The most messages of one account in an hour.
    pub account_messages_per_hour: u32,
    /// The most messages of one account in 24 hours.
    pub account_messages_per_day: u32,
    /// The most recipients of one account in an hour.
    pub account_recipients_per_hour: u32,
    /// The most recipients of one account in 24 hours.
    pub account_recipients_per_day: u32,
    /// The most first-time recipients of one account in an hour.
    pub account_new_recipients_per_hour: u32,
    /// The most first-time recipients of one account in 24 hours.
    pub account_new_recipients_per_day: u32,
    /// The most forwarded recipients of one account in an hour.
    pub account_forwarded_recipients_per_hour: u32,
    /// The most forwarded recipients of one account in 24 hours.
    pub account_forwarded_recipients_per_day: u32,
    /// The most messages of all accounts of a domain in an hour.
    pub domain_messages_per_hour: u32,
    /// The most messages of all accounts of a domain in 24 hours.
    pub domain_messages_per_day: u32,
    /// The most recipients of all accounts of a domain in an hour.
    pub domain_recipients_per_hour: u32,
    /// The most recipients of all accounts of a domain in 24 hours.
    pub domain_recipients_per_day: u32,
    /// The most first-time recipients of all accounts of a domain in an hour.
    pub domain_new_recipients_per_hour: u32,
    /// The most first-time recipients of all accounts of a domain in 24 hours.
    pub domain_new_recipients_per_day: u32,
    /// The most forwarded recipients of all accounts and aliases of a domain in an hour.
    pub domain_forwarded_recipients_per_hour: u32,
    /// The most forwarded recipients of all accounts and aliases of a domain in 24 hours.
    pub domain_forwarded_recipients_per_day: u32,
    /// The first-time recipients in one hour that trigger a hold, unless the account's history
    /// explains them.
    pub hijack_new_recipients: u32,
    /// The bounces that trigger a hold, if they also reach `hijack_bounce_percent`.
    pub hijack_bounces: u32,
    /// The share of recipients that must bounce for a hold, in percent. Range: 1 to 100.
    pub hijack_bounce_percent: u32,
    /// The first-time recipients of spam that trigger a hold. A known recipient counts as half.
    pub hijack_spam_recipients: u32,
    /// The complaints from `feedback_loops` that trigger a hold, if they are 1% of a day's recipients.
    /// Other complaints must be twice as many, and 10% of the recipients.
    pub hijack_complaints: u32,
    /// The From addresses and domains whose authenticated complaints are believed for any recipient. `*`
    /// matches any text. Do not list a domain at which the public can have addresses.
    pub feedback_loops: Vec<String>,
    /// How long detection ignores an account after its release.
    pub hijack_grace: TimeSpan,
    /// How long detection holds a message before it returns to its sender.
    pub max_hold_time: TimeSpan,
    /// How much older than a hold a second factor, or an administrator that no operator has appointed,
    /// must be to confirm the mailing.
    pub confirmation_min_age: TimeSpan,
    /// The recipient of alerts about held accounts. If empty, the server's postmaster.
    pub alert_address: String,
}

impl Default for Settings {
    fn default() -> Settings {
        Settings {
            enabled: true,
            account_messages_per_hour: 300,
            account_messages_per_day: 1_000,
            account_recipients_per_hour: 1_000,
            account_recipients_per_day: 2_000,
            account_new_recipients_per_hour: 300,
            account_new_recipients_per_day: 500,
            account_forwarded_recipients_per_hour: 2_000,
            account_forwarded_recipients_per_day: 10_000,
            domain_messages_per_hour: 3_000,
            domain_messages_per_day: 10_000,
            domain_recipients_per_hour: 10_000,
            domain_recipients_per_day: 20_000,
            domain_new_recipients_per_hour: 3_000,
            domain_new_recipients_per_day: 5_000,
            domain_forwarded_recipients_per_hour: 10_000,
            domain_forwarded_recipients_per_day: 50_000,
            hijack_new_recipients: 200,
            hijack_bounces: 20,
            hijack_bounce_percent: 30,
            hijack_spam_recipients: 20,
            hijack_complaints: 10,
            feedback_loops: ["arf.mail.yahoo.com", "staff@hotmail.com", "*.senderscore.net"]
                .map(str::to_owned)
                .into(),
            hijack_grace: TimeSpan::hours(1),
            max_hold_time: TimeSpan::days(5),
            confirmation_min_age: TimeSpan::days(7),
            alert_address: String::new(),
        }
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

    /// Checks the ranges of all values.
    ///
    /// # Errors
    /// [`OutOfRange`] for the first setting that is out of range.
    pub fn validate(&self) -> Result<(), OutOfRange> {
        let is_share = (1..=100).contains(&self.hijack_bounce_percent);
        check_range("limits.hijack_bounce_percent", is_share, "between 1 and 100")?;
        let is_address = self.alert_address.is_empty() || Address::parse(&self.alert_address).is_ok();
        check_range("limits.alert_address", is_address, "an email address, or empty")
    }
}

fn unless_zero(limit: u32) -> u64 {
    if limit == 0 { UNLIMITED } else { limit.into() }
}
