//! The parts of a declaration, and the trait that gives an operation its types.

use crate::{BASE_PATH, Right, TokenArea};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use utoipa::ToSchema;
use utoipa::openapi::RefOr;
use utoipa::openapi::path::Parameter as QueryParameter;
use utoipa::openapi::schema::Schema;

/// All characters but the unreserved ones (RFC 3986 §2.3).
const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

/// An operation of the API. A value holds the parameters of its path.
pub trait Operation {
    /// The type of the query string, or [`NoQuery`].
    type Query;
    /// The type of the request body: a JSON type, [`Raw`] or [`NoBody`].
    type Request;
    /// The type of the response body: a JSON type or [`Raw`].
    type Response;

    /// Returns the declaration, which is the same for all values of the type.
    fn declaration() -> &'static Declaration;

    /// Returns the values of the path's parameters, in their order and not yet percent-encoded.
    fn arguments(&self) -> Vec<String>;

    /// Returns the absolute path of the request, without a query.
    fn path(&self) -> String {
        Self::declaration().path_with(&self.arguments())
    }
}

/// The query of an operation that has none.
#[derive(Clone, Copy, Debug)]
pub struct NoQuery;

/// The request of an operation that takes no body.
#[derive(Clone, Copy, Debug)]
pub struct NoBody;

/// A body that is not JSON. The declaration gives its media type.
#[derive(Clone, Copy, Debug)]
pub struct Raw;

/// Everything that the server and its clients know of an operation.
#[derive(Debug)]
pub struct Declaration {
    /// The name of the operation's type, such as `ShowAccount`.
    pub name: &'static str,
    /// The section of the API reference.
    pub tag: &'static str,
    /// The lines of the doc comment.
    pub text: &'static [&'static str],
    /// The HTTP method. A `GET` changes nothing, and is all that a read-only token may send.
    pub method: Method,
    /// The template of the path, such as `/accounts/{account}`. It lacks [`BASE_PATH`].
    pub path: &'static str,
    /// The parameters of the path, in their order.
    pub parameters: &'static [Parameter],
    /// Describes the parameters of the query string.
    pub query: fn() -> Vec<QueryParameter>,
    /// The request body.
    pub request: Content,
    /// The statuses that come with the response body. The first one means success.
    pub statuses: &'static [u16],
    /// The response body.
    pub response: Content,
    /// The object that the first parameter of the path names.
    pub subject: Subject,
    /// The accounts that may call the operation.
    pub who: Who,
    /// The API tokens of such an account that may call it.
    pub token: Token,
    /// The restricted credentials and roles that may call it.
    pub open_to: &'static [Restricted],
    /// When a web session needs a recent sign-in.
    pub recent_sign_in: RecentSignIn,
    /// What the audit log records.
    pub audit: Audit,
    /// How long a client waits for the response.
    pub duration: Duration,
    /// Where and when the handler runs.
    pub served: Served,
}

impl Declaration {
    /// Returns the `operationId` of the OpenAPI document, such as `show_account`.
    pub fn id(&self) -> String {
        let mut id = String::new();
        for letter in self.name.chars() {
            if letter.is_ascii_uppercase() && !id.is_empty() {
                id.push('_');
            }
            id.push(letter.to_ascii_lowercase());
        }
        id
    }

    /// Returns what precedes [`Declaration::path`] in a request: [`BASE_PATH`] or nothing.
    pub fn prefix(&self) -> &'static str {
        match self.served {
            Served::AfterBarrier | Served::OnShard | Served::Locally => BASE_PATH,
            Served::AtRoot | Served::AsPage => "",
        }
    }

    /// Whether the declaration names a restricted credential or role.
    pub fn is_open_to(&self, restricted: Restricted) -> bool {
        self.open_to.contains(&restricted)
    }

    /// Whether the operation only reads.
    pub fn is_read(&self) -> bool {
        self.method == Method::Get
    }

    fn path_with(&self, arguments: &[String]) -> String {
        let mut path = format!("{}{}", self.prefix(), self.path);
        for (parameter, argument) in self.parameters.iter().zip(arguments) {
            // Braces are encoded, so that no argument is taken for a later parameter.
            let encoded = utf8_percent_encode(argument, RESERVED).to_string();
            path = path.replace(&format!("{{{}}}", parameter.name), &encoded);
        }
        path
    }
}

/// An HTTP method (RFC 9110 §9.3, RFC 5789).
#[allow(missing_docs)]
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Method {
    Get,
    Post,
    Put,
    Patch,
    Delete,
}

impl Method {
    /// Returns the method as a request line spells it.
    pub fn as_str(self) -> &'static str {
        match self {
            Method::Get => "GET",
            Method::Post => "POST",
            Method::Put => "PUT",
            Method::Patch => "PATCH",
            Method::Delete => "DELETE",
        }
    }
}

/// A parameter of a path.
#[derive(Debug)]
pub struct Parameter {
    /// Its name, which the template has in braces.
    pub name: &'static str,
    /// The lines of its doc comment. The parameter that names the [`Subject`] needs none.
    pub text: &'static [&'static str],
    /// Returns the JSON schema of its value.
    pub schema: fn() -> RefOr<Schema>,
}

/// JSON schemas with their names.
pub type Schemas = Vec<(String, RefOr<Schema>)>;

/// Adds the schema of a type and those that it refers to, and returns the name of the type.
pub type Describe = fn(&mut Schemas) -> String;

/// The [`Describe`] of the type `T`.
pub fn describe<T: ToSchema>(schemas: &mut Schemas) -> String {
    let name = T::name().into_owned();
    schemas.push((name.clone(), T::schema()));
    T::schemas(schemas);
    name
}

/// The body of a request or a response.
#[derive(Clone, Copy, Debug)]
pub enum Content {
    /// There is no body.
    Nothing,
    /// A JSON value.
    Json(Describe),
    /// A [`Page`](crate::Page) of JSON values.
    Page(Describe),
    /// The fields of an HTML form.
    Form(Describe),
    /// Bytes of this media type. The router receives them all before it calls the handler.
    File(&'static str),
    /// Bytes of this media type, which the handler reads or writes in pieces.
    Stream(&'static str),
}

/// The object of an operation. The router looks it up, checks the caller's rights on it, and hands it
/// to the handler.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Subject {
    /// The path names none of the following objects.
    None,
    /// An account, by its username or an address.
    Account,
    /// An alias, by its address.
    Alias,
    /// A domain, by its name or a domain alias.
    Domain,
    /// A customer, by its name.
    Customer,
}

/// The accounts that may call an operation. The control socket may call all that need a login.
///
/// A role or a right is needed in the domain of the [`Subject`], or in some domain if there is no
/// subject. An administrator has every right, a reseller administers the domains of its customers,
/// and an operator administers all domains.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Who {
    /// Everybody, without a login. The request may have to carry a proof, such as a single-use link.
    Anybody,
    /// An operator on the `https` listener, and everybody on the other listeners.
    Monitoring,
    /// A browser with a web session, even if its sign-in is incomplete.
    Browser,
    /// Every account. The handler limits the operation to what the caller may see.
    User,
    /// The owner of the account, and a delegate with this right or with [`Right::Accounts`].
    OwnerOr(Right),
    /// As `OwnerOr(Accounts)`, and also an owner who may use only the webmail.
    OwnerOrWebmail,
    /// As `OwnerOr(Accounts)`, and also an account that holds the right `a` (RFC 4314 §2.1) on a part
    /// of the account.
    OwnerOrSharer,
    /// Only the owner of the account, because its mail history has what the owner has deleted.
    OwnerOfHistory,
    /// Only the owner of the account, who has signed in to it directly. No other credential may be
    /// turned into one that outlives it.
    OwnerInPerson,
    /// A delegate with any right.
    Staff,
    /// A delegate with this right.
    StaffWith(Right),
    /// An administrator. For a customer, one of its domains is enough.
    Administrator,
    /// An administrator of all domains of the customer.
    CustomerAdministrator,
    /// A reseller or an operator.
    Seller,
    /// An operator.
    Operator,
    /// Nobody but the control socket.
    Console,
}

/// The API tokens that may call an operation. A token also needs the rights of its account.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Token {
    /// No token, because the operation needs none, or because it manages credentials or roles.
    Never,
    /// Every token, whatever its restrictions.
    Any,
    /// A token that lists this area. Unless the area [must be listed](TokenArea::must_be_listed), also one
    /// that lists no areas.
    Area(TokenArea),
    /// Only a token that lists no areas.
    AllAreas,
    /// A token that lists no areas, or lists this one.
    AllAreasOr(TokenArea),
}

/// A credential or a role that reaches only the operations that name it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Restricted {
    /// A support account, which then sees what an operator sees (decision 131). The operation must not
    /// return the text of a message, a file or a secret. Each call is audited.
    Support,
    /// A token with the area `billing` (decision 139). It changes no account of the provider's staff,
    /// and no customer or domain that has an operator.
    BillingToken,
    /// A token for one domain, if its areas allow the operation. The subject must be in that domain.
    /// Without a subject, the handler must look up the domain with the caller's rights. The operation
    /// must not change the domain's own limits: the directory judges by the rights of the token's account.
    DomainToken,
    /// An app password, or an access token of an identity provider. The subject must be its own account.
    AppPassword,
    /// A session that a sign-in link has opened (decision 139). The operation must neither reveal nor
    /// divert mail.
    SignInLink,
    /// A member of the team mailbox that is the subject, who then counts as its owner. The operation must
    /// concern the mail, and make nothing that serves a member after its removal.
    TeamMember,
    /// An account that must change its password first. The subject must be that account.
    MustChangePassword,
    /// An account that must set up a second factor first. The subject must be that account.
    MustSetUpSecondFactor,
}

/// When a web session needs a recent sign-in for an operation (decision 089).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RecentSignIn {
    /// The router never asks for it.
    Never,
    /// Unless the subject is the caller's own account. The handler may still ask for the password, or
    /// for a recent sign-in if the change diverts mail.
    ForOthers,
    /// Unless the subject is the caller's own account, and that has no power over others.
    ForOthersAndStaff,
    /// For every call.
    Always,
}

/// What the audit log records of a successful call.
///
/// The directory records each of its changes, whoever makes it. The router records what staff do
/// outside the directory. It leaves out the caller's own account, and also the control socket, whose
/// user can read the data directory anyway. A text names the area in the entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Audit {
    /// Nothing.
    Nothing,
    /// The changes that the operation makes in the directory.
    Directory,
    /// That the caller has looked at this part of an account: the subject, or the `account` of the query.
    Opens(&'static str),
    /// That the caller has changed this part of such an account. Without an account, as `Operates`.
    Changes(&'static str),
    /// The request, as an action on this part of the server.
    Operates(&'static str),
    /// As `Operates`, and on the control socket too. It is for an operation of which the directory's own
    /// entry tells only a part.
    OperatesAlways(&'static str),
}

/// How long the server may be silent before it responds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Duration {
    /// Seconds. A client may give up after half a minute.
    Short,
    /// Up to ten minutes, because the operation goes through much data or waits for other servers.
    Long,
}

/// Where and when the handler of an operation runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Served {
    /// On any node, after a read barrier on the directory.
    AfterBarrier,
    /// After that barrier, on a node that has the shard of the subject.
    OnShard,
    /// Without a barrier, so that an operator can inspect a node that has no quorum.
    Locally,
    /// Without a barrier, and outside [`BASE_PATH`].
    AtRoot,
    /// As `AtRoot`, for a person with a browser: an error is a page or a text instead of JSON.
    AsPage,
}
