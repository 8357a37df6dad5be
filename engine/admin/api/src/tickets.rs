//! Handlers for support tickets.
//!
//! A ticket is open to the account that asked, to those with the right `tickets` in its domain, and
//! to operators, but not to a delegate to whom that account is closed. Each comment is announced by
//! mail to the other side; a failure of that mail does not fail the request.

use crate::http::caller::Caller;
use crate::http::error::Coded;
use crate::http::extract::{self, Authorized, JsonBody, PathParam, QueryParams};
use crate::http::paging::{ShortList, decode_cursor, encode_cursor};
use crate::router::{Route, routes};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_delivery::Author;
use estafette_delivery::notices::Notice;
use estafette_directory::{Account, BrandingChange, Change, Directory, Permission, Refusal, Right};
use estafette_directory_index::fold;
use estafette_tickets::{self as tickets, Answer, Command, Comment, Query, Response, Scope, TicketAction};
use estafette_types::{AccountId, Address, DomainId};
use std::sync::Arc;

const SUBJECT_MAX_CHARS: usize = 200;
const TEXT_MAX_CHARS: usize = 8000;
/// The most administrators and delegates who are told about one comment.
const NOTIFIED_MAX: usize = 20;

/// The number of tickets that one request searches in the order of the index.
const SEARCHED_MAX: usize = 2000;
/// The default sort key, which is the order of the index.
const INDEXED: &str = "open";

/// The other sort keys order the first [`tickets::LISTED_MAX`] tickets of the index.
const LIST: ShortList<wire::TicketSummary> = ShortList {
    id: |ticket| ticket.number.into(),
    text: |ticket| format!("{} {} {}", ticket.number, ticket.subject, ticket.account),
    sorts: &[
        (INDEXED, |ticket| u64::from(ticket.state != wire::TicketState::Closed).into()),
        ("updated", |ticket| ticket.updated_ms.into()),
        ("number", |ticket| ticket.number.into()),
        ("subject", |ticket| ticket.subject.as_str().into()),
        ("account", |ticket| ticket.account.as_str().into()),
        ("state", |ticket| (ticket.state as u64).into()),
    ],
    order: wire::Order::Desc,
};

type TicketPage = Result<Json<wire::Page<wire::TicketSummary>>, ApiError>;

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::ListAccountTickets => list_of_account,
        op::ListDomainTickets => list_of_domain,
        op::ListEscalatedTickets => list_escalated,
        op::OpenTicket => open,
        op::ShowTicket => show,
        op::CommentOnTicket => comment,
        op::ShowSupportSettings => show_settings,
        op::SetSupportSettings => set_settings,
    ]
}

/// Handles [`op::ListAccountTickets`].
async fn list_of_account(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<AccountId>,
    QueryParams(query): QueryParams<wire::ListQuery>,
) -> TicketPage {
    list(&api, caller, Scope::Account(account), &query).await
}

/// Handles [`op::ListDomainTickets`].
async fn list_of_domain(
    State(api): State<Api>,
    caller: Caller,
    Authorized(domain): Authorized<DomainId>,
    QueryParams(query): QueryParams<wire::ListQuery>,
) -> TicketPage {
    list(&api, caller, Scope::Domain(domain), &query).await
}

/// Handles [`op::ListEscalatedTickets`].
async fn list_escalated(
    State(api): State<Api>,
    caller: Caller,
    QueryParams(query): QueryParams<wire::ListQuery>,
) -> TicketPage {
    list(&api, caller, Scope::Provider, &query).await
}

async fn list(api: &Api, caller: Caller, scope: Scope, query: &wire::ListQuery) -> TicketPage {
    if query.sort.as_ref().is_none_or(|sort| sort == INDEXED) {
        return list_indexed(api, caller, scope, query).await;
    }
    let Answer::List(found) = api.mail.tickets(Query::List(scope)).await? else {
        return Err(ApiError::Unexpected);
    };
    let directory = api.directory();
    let open =
        found.into_iter().filter(|ticket| !caller.own().is_some_and(|id| is_closed(&directory, id, ticket)));
    LIST.page(open.map(|ticket| summary(&directory, ticket)), query).map(Json)
}

async fn list_indexed(api: &Api, caller: Caller, scope: Scope, query: &wire::ListQuery) -> TicketPage {
    let search = fold(query.search.trim());
    let limit = extract::page_limit(query);
    // The tickets of closed accounts are skipped like those that a search does not find.
    let is_delegate = caller.own().is_some_and(|id| api.directory().is_delegate(id));
    let page = tickets::Page {
        scope,
        descending: query.order.map_or(query.sort.is_none(), |order| order == wire::Order::Desc),
        after: query.after.as_deref().map(decode_cursor).transpose()?,
        // One ticket beyond the page shows that another page follows.
        limit: if search.is_empty() && !is_delegate { limit + 1 } else { SEARCHED_MAX },
    };
    let Answer::List(found) = api.mail.tickets(Query::Page(page)).await? else {
        return Err(ApiError::Unexpected);
    };
    let mut items = Vec::new();
    let mut last = None;
    let mut more = found.len() == page.limit;
    let directory = api.directory();
    for ticket in found {
        let position: tickets::Position = (ticket.is_open, ticket.number);
        let is_hidden = caller.own().is_some_and(|id| is_closed(&directory, id, &ticket));
        let item = summary(&directory, ticket);
        if !is_hidden && fold(&(LIST.text)(&item)).contains(&search) {
            if items.len() == limit {
                more = true;
                break;
            }
            items.push(item);
        }
        last = Some(position);
    }
    let total = (!more && page.after.is_none()).then_some(items.len() as u64);
    let next = last.as_ref().filter(|_| more).map(encode_cursor);
    Ok(Json(wire::Page { items, more, next, total }))
}

/// Handles [`op::OpenTicket`].
async fn open(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<Arc<Account>>,
    JsonBody(input): JsonBody<wire::NewTicket>,
) -> Result<Json<wire::Ticket>, ApiError> {
    let domain = account.domain.ok_or(Refusal::NotAllowed)?;
    let subject = text("subject", &input.subject.replace(char::is_control, " "), SUBJECT_MAX_CHARS, true)?;
    if !wire::TICKET_CATEGORIES.contains(&input.category.as_str()) {
        let choices = wire::TICKET_CATEGORIES.join(", ");
        let error =
            Coded::invalid("category", "invalid-choice", format!("category: must be one of {choices}"));
        return Err(error.value("choices", choices).into());
    }
    let description = text("text", &input.text, TEXT_MAX_CHARS, true)?;
    if let Some(url) = settings(&api).await?.url {
        let error = Coded::new(StatusCode::CONFLICT, "tickets-replaced", format!("ask for support at {url}"));
        return Err(error.value("url", url).into());
    }
    let transition = api.directory().administers(account.id, domain).then_some(TicketAction::Escalate);
    let comment = new_comment(&api, caller, account.id, transition, description)?;
    let command = Command::Open { account: account.id, domain, subject, category: input.category, comment };
    change(&api, caller, &command).await
}

/// Handles [`op::ShowTicket`].
async fn show(
    State(api): State<Api>,
    caller: Caller,
    PathParam(number): PathParam<u64>,
) -> Result<Json<wire::Ticket>, ApiError> {
    let ticket = find(&api, caller, number).await?;
    Ok(Json(details(&api.directory(), caller, ticket)))
}

/// Handles [`op::CommentOnTicket`].
async fn comment(
    State(api): State<Api>,
    caller: Caller,
    PathParam(number): PathParam<u64>,
    JsonBody(input): JsonBody<wire::NewTicketComment>,
) -> Result<Json<wire::Ticket>, ApiError> {
    let ticket = find(&api, caller, number).await?.summary;
    let transition = input.action;
    if transition == Some(TicketAction::Escalate) && !is_staff(&api.directory(), caller, &ticket) {
        return Err(Refusal::NotAllowed.into());
    }
    let text = text("text", &input.text, TEXT_MAX_CHARS, transition.is_none())?;
    let comment = new_comment(&api, caller, ticket.account, transition, text)?;
    change(&api, caller, &Command::Comment { number, comment }).await
}

/// Handles [`op::ShowSupportSettings`].
async fn show_settings(
    State(api): State<Api>,
    caller: Caller,
) -> Result<Json<wire::SupportSettings>, ApiError> {
    let tickets::SupportSettings { url, address } = settings(&api).await?;
    Ok(Json(wire::SupportSettings { url, address: address.filter(|_| caller.is_operator(&api.directory())) }))
}

/// Handles [`op::SetSupportSettings`].
async fn set_settings(
    State(api): State<Api>,
    caller: Caller,
    JsonBody(input): JsonBody<wire::SupportSettings>,
) -> Result<Json<wire::SupportSettings>, ApiError> {
    input.address.as_deref().map(|address| extract::address("address", address)).transpose()?;
    if input.url != help_desk_url(&api) {
        let change = BrandingChange { help_desk_url: Some(input.url.clone()), ..BrandingChange::default() };
        match api.peers.change(caller.actor, caller.origin, Change::Branding(None, Box::new(change))).await {
            Err(estafette_node::Error::Refused(Refusal::Branding(refusal))) => {
                return Err(Coded::invalid("url", "support-url", refusal).into());
            }
            result => result?,
        };
    }
    api.mail.change_ticket(&Command::Configure(input.clone())).await?;
    Ok(Json(input))
}

fn help_desk_url(api: &Api) -> Option<String> {
    api.directory().own_branding(None)?.help_desk_url.clone()
}

async fn settings(api: &Api) -> Result<tickets::SupportSettings, ApiError> {
    match api.mail.tickets(Query::Settings).await? {
        Answer::Settings(settings) => Ok(tickets::SupportSettings { url: help_desk_url(api), ..settings }),
        _ => Err(ApiError::Unexpected),
    }
}

/// Normalizes a text, and removes the control characters that could affect a terminal.
fn text(field: &str, text: &str, max: usize, is_required: bool) -> Result<String, Coded> {
    let text = text.replace(|c: char| c.is_control() && c != '\n' && c != '\t', "").trim().to_owned();
    if text.is_empty() && is_required {
        return Err(Coded::invalid(field, "ticket-text-missing", format!("{field}: must not be empty")));
    }
    if text.chars().count() > max {
        let message = format!("{field}: must have at most {max} characters");
        return Err(Coded::invalid(field, "ticket-text-too-long", message).value("max", max));
    }
    Ok(text)
}

/// Whether a ticket is kept from a delegate. Administrators see all, so that each one has a reader.
fn is_closed(directory: &Directory, reader: AccountId, ticket: &tickets::Summary) -> bool {
    !directory.administers(reader, ticket.domain)
        && directory.kept_account(ticket.account).is_some_and(|asker| directory.is_closed(reader, asker))
}

fn is_staff(directory: &Directory, caller: Caller, ticket: &tickets::Summary) -> bool {
    caller.is_operator(directory)
        || (caller.has_right(directory, ticket.domain, Right::Tickets)
            && !caller.own().is_some_and(|id| is_closed(directory, id, ticket)))
}

/// Finds a ticket that the caller may see. Only operators learn whether a number exists.
async fn find(api: &Api, caller: Caller, number: u64) -> Result<tickets::Ticket, ApiError> {
    let Answer::Ticket(found) = api.mail.tickets(Query::Ticket(number)).await? else {
        return Err(ApiError::Unexpected);
    };
    let directory = api.directory();
    match found {
        Some(ticket) if caller.own() == Some(ticket.summary.account) => {
            directory.permit(ticket.summary.account, Permission::Manager)?;
            Ok(ticket)
        }
        Some(ticket) if is_staff(&directory, caller, &ticket.summary) => Ok(ticket),
        None if caller.is_operator(&directory) => Err(refused(tickets::Refusal::Unknown).into()),
        _ => Err(Refusal::NotAllowed.into()),
    }
}

fn address_of(directory: &Directory, account: AccountId) -> Option<Address> {
    directory.primary_address(directory.account(account)?)
}

fn new_comment(
    api: &Api,
    caller: Caller,
    asker: AccountId,
    transition: Option<TicketAction>,
    text: String,
) -> Result<Comment, ApiError> {
    let mut id = [0; 16];
    getrandom::fill(&mut id).map_err(|_| estafette_mailstore::Error::Random)?;
    let directory = api.directory();
    let address = caller.own().and_then(|own| address_of(&directory, own));
    let author = address.map_or_else(|| caller.name(&directory), |address| address.to_string());
    Ok(Comment { id, author, is_staff: caller.own() != Some(asker), time_ms: 0, transition, text })
}

async fn change(api: &Api, caller: Caller, command: &Command) -> Result<Json<wire::Ticket>, ApiError> {
    check_rate(api, caller, command)?;
    match api.mail.change_ticket(command).await? {
        Response::Ticket(ticket) => {
            Box::pin(announce(api, caller, &ticket)).await;
            Ok(Json(details(&api.directory(), caller, ticket)))
        }
        Response::Refused(refusal) => Err(refused(refusal).into()),
        Response::Done => Err(ApiError::Unexpected),
    }
}

/// Counts a change in its author's rate limit. Staff answer any number of tickets.
fn check_rate(api: &Api, caller: Caller, command: &Command) -> Result<(), estafette_node::Error> {
    let is_answer = matches!(command, Command::Comment { comment, .. } if comment.is_staff);
    let is_exempt = is_answer || caller.is_operator(&api.directory());
    let is_admitted = is_exempt || caller.own().is_none_or(|author| api.ticket_changes.admit(author));
    if is_admitted { Ok(()) } else { Err(estafette_node::Error::TooManyChanges) }
}

fn refused(refusal: tickets::Refusal) -> Coded {
    let (status, code) = match refusal {
        tickets::Refusal::Unknown => (StatusCode::NOT_FOUND, "unknown-ticket"),
        tickets::Refusal::TooManyOpen => (StatusCode::CONFLICT, "too-many-tickets"),
        tickets::Refusal::TooManyComments => (StatusCode::CONFLICT, "too-many-comments"),
        tickets::Refusal::Closed => (StatusCode::CONFLICT, "ticket-closed"),
    };
    Coded::new(status, code, refusal)
}

/// Sends the last comment to the account that asked and to those who are in charge, except its author.
async fn announce(api: &Api, caller: Caller, tickets::Ticket { summary, comments }: &tickets::Ticket) {
    let Some(last) = comments.last() else { return };
    let template = match last.transition {
        _ if comments.len() == 1 => "ticket-opened",
        None => "ticket-comment",
        Some(TicketAction::Close) => "ticket-closed",
        Some(TicketAction::Reopen) => "ticket-reopened",
        Some(TicketAction::Escalate) => "ticket-escalated",
    };
    let mut recipients: Vec<(Address, Option<AccountId>)> = {
        let directory = api.directory();
        let mut accounts = directory.administrators_of(summary.domain);
        accounts.extend(directory.delegates_of(summary.domain).map(|(delegate, ..)| delegate));
        accounts.retain(|id| !last.is_staff && directory.has_right(*id, summary.domain, Right::Tickets));
        accounts.retain(|id| !is_closed(&directory, *id, summary));
        let accounts = accounts.into_iter().take(NOTIFIED_MAX).chain([summary.account]);
        let others = accounts.filter(|id| caller.own() != Some(*id));
        others.filter_map(|id| Some((address_of(&directory, id)?, Some(id)))).collect()
    };
    if summary.is_escalated && !caller.is_operator(&api.directory()) {
        let provider = settings(api).await.ok().and_then(|settings| Address::parse(&settings.address?).ok());
        recipients.extend(provider.map(|address| (address, None)));
    }
    let author = api.author(caller, Author::Account);
    for (to, about) in recipients {
        let domain = about.and_then(|id| api.directory().account(id)?.domain);
        let values = vec![
            ("number", summary.number.to_string()),
            ("subject", summary.subject.clone()),
            ("author", last.author.clone()),
            ("text", last.text.lines().map(|line| format!("> {line}")).collect::<Vec<_>>().join("\n")),
            ("url", api.notifier.url(domain, &format!("/tickets/{}", summary.number))),
        ];
        if let Err(error) =
            api.notifier.send_for(author, Notice { to, about, domain, template, values }).await
        {
            tracing::warn!(ticket = summary.number, %error, "cannot announce a comment");
        }
    }
}

fn summary(directory: &Directory, ticket: tickets::Summary) -> wire::TicketSummary {
    wire::TicketSummary {
        number: ticket.number,
        account: address_of(directory, ticket.account).map(|address| address.to_string()).unwrap_or_default(),
        subject: ticket.subject,
        category: ticket.category,
        state: match (ticket.is_open, ticket.is_answered) {
            (false, _) => wire::TicketState::Closed,
            (true, true) => wire::TicketState::Answered,
            (true, false) => wire::TicketState::Open,
        },
        escalated: ticket.is_escalated,
        created_ms: ticket.created_ms,
        updated_ms: ticket.updated_ms,
    }
}

fn details(directory: &Directory, caller: Caller, ticket: tickets::Ticket) -> wire::Ticket {
    let comment = |comment: Comment| wire::TicketComment {
        author: comment.author,
        staff: comment.is_staff,
        time_ms: comment.time_ms,
        action: comment.transition,
        text: comment.text,
    };
    let is_waiting = ticket.summary.is_open && !ticket.summary.is_escalated;
    wire::Ticket {
        may_escalate: is_waiting && is_staff(directory, caller, &ticket.summary),
        summary: summary(directory, ticket.summary),
        comments: ticket.comments.into_iter().map(comment).collect(),
    }
}
