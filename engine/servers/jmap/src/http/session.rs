//! The session resource (RFC 8620 §2).

use super::{PATH_PREFIX, json};
use crate::{Jmap, Login, User, shared};
use axum::extract::Request;
use axum::http::uri::Authority;
use axum::http::{Method, StatusCode, header};
use axum::response::Response;
use estafette_jmap::email::SORT_PROPERTIES;
use estafette_jmap::{COLLATION, Capability, Id, Object, Problem, limits};
use estafette_mailbox::{EMAIL_COPIES_MAX, LEVEL_MAX_BYTES, LEVELS_MAX};
use estafette_node::admission::yield_turn;
use estafette_types::{AccountId, MailRights, Rights};
use serde_json::{Value, json};

/// The percentage of the size limit of a message that is left for attachments before base64.
const ATTACHMENT_PERCENT: u64 = 70;

impl Jmap {
    /// The accounts that share mail with `user`, in the order of their IDs, each with the user's rights.
    /// The lock of the directory is taken for one at a time, because each can have thousands of grants.
    pub(crate) fn sharing_mail_with(&self, user: AccountId) -> impl Iterator<Item = (AccountId, MailRights)> {
        let owners = self.mail.directory().read().grantors_of(user);
        owners.into_iter().filter_map(move |owner| {
            yield_turn();
            let rights = self.mail.directory().read().mail_rights(owner, user);
            (!rights.is_empty()).then_some((owner, rights))
        })
    }

    /// The name of the account: its primary address, or else its username.
    fn username(&self, user: User) -> String {
        let directory = self.mail.directory().read();
        let name = directory.account(user.account).map(|account| {
            directory
                .primary_address(account)
                .map_or_else(|| account.username.to_string(), |own| own.to_string())
        });
        name.unwrap_or_default()
    }

    /// The accounts that share mail with the user, each with its primary address and the user's rights.
    fn shared_accounts(&self, user: User) -> Vec<(AccountId, String, MailRights)> {
        let named = |(id, rights): (AccountId, MailRights)| {
            let directory = self.mail.directory().read();
            Some((id, directory.primary_address(directory.account(id)?)?.to_string(), rights))
        };
        self.sharing_mail_with(user.account).filter_map(named).collect()
    }

    /// The description of an account in which the user has `rights`.
    fn shared_account(&self, user: User, id: AccountId, name: &str, rights: &MailRights) -> Value {
        let is_team = self.mail.directory().read().acts_for(id, user.account);
        let of_team = is_team.then_some([Capability::Vacation, Capability::Quota]);
        let sending = shared::may_send(rights).then_some([Capability::Submission, Capability::Mdn]);
        let offered = [Capability::Core, Capability::Mail, Capability::Webmail];
        let mut capabilities = Object::new();
        for capability in offered.into_iter().chain([sending, of_team].into_iter().flatten().flatten()) {
            let mut properties = self.capability(capability, user).1;
            if let Some(may_create) = properties.get_mut("mayCreateTopLevelMailbox") {
                *may_create = (!user.is_read_only && rights.whole().has(Rights::CREATE)).into();
            }
            if is_team && capability == Capability::Webmail {
                properties = json!({"isTeam": true});
            }
            capabilities.insert(capability.uri().to_owned(), properties);
        }
        let is_read_only = user.is_read_only || shared::is_read_only(rights);
        json!({
            "name": name, "isPersonal": false, "isReadOnly": is_read_only,
            "accountCapabilities": capabilities,
        })
    }

    /// A digest of what can change in the session object.
    pub(super) fn session_state(&self, user: User) -> String {
        let facts =
            (self.username(user), user.is_read_only, self.message_max_bytes(), env!("CARGO_PKG_VERSION"));
        let teams = self.mail.directory().read().teams_acted_for(user.account);
        format!("{:x}", crate::digest(&format!("{facts:?}{teams:?}{:?}", self.shared_accounts(user))))
    }

    /// The properties of a capability for the server, and for the account; null if no account has it.
    fn capability(&self, capability: Capability, user: User) -> (Value, Value) {
        let of_account = match capability {
            Capability::Core => {
                let of_server = json!({
                    "maxSizeUpload": self.message_max_bytes(),
                    "maxConcurrentUpload": limits::CONCURRENT_UPLOADS_MAX,
                    "maxSizeRequest": limits::REQUEST_MAX_BYTES,
                    "maxConcurrentRequests": limits::CONCURRENT_REQUESTS_MAX,
                    "maxCallsInRequest": limits::CALLS_MAX,
                    "maxObjectsInGet": limits::GET_OBJECTS_MAX,
                    "maxObjectsInSet": limits::SET_OBJECTS_MAX,
                    "collationAlgorithms": [COLLATION],
                });
                return (of_server, json!({}));
            }
            Capability::WebPush => {
                return (json!({"applicationServerKey": crate::subscription::server_key(self)}), Value::Null);
            }
            Capability::Mail => json!({
                "maxMailboxesPerEmail": EMAIL_COPIES_MAX,
                "maxMailboxDepth": LEVELS_MAX,
                "maxSizeMailboxName": LEVEL_MAX_BYTES,
                "maxSizeAttachmentsPerEmail": self.message_max_bytes() / 100 * ATTACHMENT_PERCENT,
                "emailQuerySortOptions": SORT_PROPERTIES,
                "mayCreateTopLevelMailbox": !user.is_read_only,
            }),
            // FUTURERELEASE lacks the latest time of RFC 4865, which would change the state every second.
            Capability::Submission => json!({
                "maxDelayedSend": limits::DELAY_MAX_SECONDS,
                "submissionExtensions": {
                    "FUTURERELEASE": [limits::DELAY_MAX_SECONDS.to_string()],
                    "SIZE": [self.message_max_bytes().to_string()],
                    "DSN": [], "REQUIRETLS": [],
                },
            }),
            Capability::Vacation | Capability::Quota | Capability::Mdn | Capability::Webmail => json!({}),
        };
        (json!({}), of_account)
    }

    pub(super) fn session(&self, login: &Login, request: &Request) -> Result<Response, Problem> {
        if request.method() != Method::GET {
            return Err(Problem::http(405, "use GET"));
        }
        let user = login.user;
        let account = Id::Account.of(self.account(login.user)?.account.0);
        // The client has reached this name, so it works whichever node or proxy it leads to.
        let host =
            request.headers().get(header::HOST).and_then(|host| Authority::try_from(host.as_bytes()).ok());
        let host = host.filter(|host| !host.as_str().contains('@'));
        let host = host.ok_or_else(|| Problem::http(400, "the Host header is missing or invalid"))?;
        let base = format!("{}://{host}{PATH_PREFIX}", if login.is_secure { "https" } else { "http" });
        let mut of_server = Object::new();
        let mut of_account = Object::new();
        let mut primary = Object::new();
        for capability in Capability::ALL {
            let uri = capability.uri();
            let (server, own) = self.capability(capability, user);
            of_server.insert(uri.to_owned(), server);
            if own.is_null() {
                continue;
            }
            of_account.insert(uri.to_owned(), own);
            primary
                .extend((capability != Capability::Core).then(|| (uri.to_owned(), account.as_str().into())));
        }
        // If a grant changes meanwhile, the next response makes the client read the session again.
        let state = self.session_state(user);
        let own = json!({
            "name": self.username(user), "isPersonal": true, "isReadOnly": user.is_read_only,
            "accountCapabilities": of_account,
        });
        let mut accounts = Object::from_iter([(account, own)]);
        for (id, name, rights) in self.shared_accounts(user) {
            accounts.insert(Id::Account.of(id.0), self.shared_account(user, id, &name, &rights));
        }
        let session = json!({
            "capabilities": of_server,
            "accounts": accounts,
            "primaryAccounts": primary,
            "username": self.username(user),
            "apiUrl": format!("{base}api"),
            "uploadUrl": format!("{base}upload/{{accountId}}"),
            "downloadUrl": format!("{base}download/{{accountId}}/{{blobId}}/{{name}}?type={{type}}"),
            "eventSourceUrl": format!("{base}events?types={{types}}&closeafter={{closeafter}}&ping={{ping}}"),
            "state": state,
        });
        Ok(json(StatusCode::OK, "application/json", session.to_string()))
    }
}
