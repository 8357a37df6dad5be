//! Says in English what a declaration allows, for the OpenAPI document and the API reference.

use super::{Audit, Declaration, RecentSignIn, Restricted, Subject, Token, Who};

impl Declaration {
    /// Returns the rules of access as sentences: who may call the operation, with which credentials,
    /// and what the audit log records. The API reference explains their terms.
    pub fn rules(&self) -> Vec<String> {
        let mut rules = vec![format!("Who: {}.", self.callers())];
        if matches!(self.who, Who::Anybody | Who::Browser | Who::Console) {
            return rules;
        }
        rules.push(format!("API tokens: {}.", tokens(self.token)));
        if !self.open_to.is_empty() {
            let names: Vec<&str> = self.open_to.iter().copied().map(restricted).collect();
            rules.push(format!("Also open to: {}.", names.join(", ")));
        }
        rules.extend(recent_sign_in(self.recent_sign_in).map(str::to_owned));
        rules.extend(audit(self.audit));
        rules
    }

    fn callers(&self) -> String {
        let domain = match self.subject {
            Subject::None => "a domain",
            Subject::Account => "the account's domain",
            Subject::Alias => "the alias's domain",
            Subject::Domain => "the domain",
            Subject::Customer => "one of the customer's domains",
        };
        match self.who {
            Who::Anybody => "everybody, without a login".to_owned(),
            Who::Monitoring => "operators on `https`, and everybody on the other listeners".to_owned(),
            Who::Browser => "a web session, even during its sign-in".to_owned(),
            Who::User => "every account, for what it may see".to_owned(),
            Who::OwnerOr(right) => format!("the owner, and delegates with the right `{right}` in {domain}"),
            Who::OwnerOrWebmail => format!(
                "the owner, even with only the webmail, and delegates with the right `accounts` in {domain}"
            ),
            Who::OwnerOrSharer => format!(
                "the owner, holders of the ACL right `a`, and delegates with the right `accounts` in {domain}"
            ),
            Who::OwnerOfHistory => "only the owner".to_owned(),
            Who::OwnerInPerson => "only the owner, signed in to this account directly".to_owned(),
            Who::Staff => format!("delegates of {domain}"),
            Who::StaffWith(right) => format!("delegates with the right `{right}` in {domain}"),
            Who::Administrator => format!("administrators of {domain}"),
            Who::CustomerAdministrator => "administrators of all the customer's domains".to_owned(),
            Who::Seller => "resellers, for what is theirs, and operators".to_owned(),
            Who::Operator => "operators".to_owned(),
            Who::Console => "only the control socket".to_owned(),
        }
    }
}

fn tokens(token: Token) -> String {
    match token {
        Token::Never => "none".to_owned(),
        Token::Any => "all".to_owned(),
        Token::Area(area) if area.must_be_listed() => format!("only those that list the area `{area}`"),
        Token::Area(area) | Token::AllAreasOr(area) => format!("the area `{area}`, or no listed areas"),
        Token::AllAreas => "only those that list no areas".to_owned(),
    }
}

fn restricted(restricted: Restricted) -> &'static str {
    match restricted {
        Restricted::Support => "support",
        Restricted::BillingToken => "billing tokens",
        Restricted::DomainToken => "tokens for one domain",
        Restricted::AppPassword => "app passwords",
        Restricted::SignInLink => "sessions of sign-in links",
        Restricted::TeamMember => "members of a team mailbox",
        Restricted::MustChangePassword => "accounts that must change their password",
        Restricted::MustSetUpSecondFactor => "accounts that must set up a second factor",
    }
}

fn recent_sign_in(when: RecentSignIn) -> Option<&'static str> {
    match when {
        RecentSignIn::Never => None,
        RecentSignIn::ForOthers => Some("Recent sign-in: for the account of somebody else."),
        RecentSignIn::ForOthersAndStaff => {
            Some("Recent sign-in: for the account of somebody else, or of staff.")
        }
        RecentSignIn::Always => Some("Recent sign-in: always."),
    }
}

fn audit(audit: Audit) -> Option<String> {
    match audit {
        Audit::Nothing => None,
        Audit::Directory => Some("Audit log: what changes in the directory.".to_owned()),
        Audit::Opens(area) => Some(format!("Audit log: that staff have opened `{area}` of an account.")),
        Audit::Changes(area) => Some(format!("Audit log: that staff have changed `{area}`.")),
        Audit::Operates(_) => Some("Audit log: the request.".to_owned()),
        Audit::OperatesAlways(_) => Some("Audit log: the request, even on the control socket.".to_owned()),
    }
}
