//! Lists the passwords that an account or one of its tokens has set for others.
//!
//! A revocation leaves them valid, because their owners use them. Somebody must therefore review them.

use crate::http::caller::Caller;
use estafette_api_types as wire;
use estafette_directory::{Directory, IssuedPassword};
use estafette_types::AccountId;

/// The most passwords that are examined for one response.
const EXAMINED_MAX: usize = 500;

/// Returns the first entries of `all` whose accounts the caller manages, and the account with which the
/// next page begins.
pub(crate) fn page<'a>(
    directory: &Directory,
    caller: Caller,
    mut all: impl Iterator<Item = (AccountId, &'a IssuedPassword)>,
) -> (Vec<wire::IssuedPassword>, Option<AccountId>) {
    let to_wire = |(id, issued): (AccountId, &IssuedPassword)| {
        let account = directory.peek_account(id).filter(|_| caller.manages(directory, id))?;
        Some(wire::IssuedPassword {
            username: account.username.to_string(),
            address: directory.primary_address(&account).map(|address| address.to_string()),
            set_ms: issued.time_ms,
            replaced: issued.is_replaced,
            by_invitation: issued.by_invitation,
        })
    };
    let items = all.by_ref().take(EXAMINED_MAX).filter_map(to_wire).collect();
    (items, all.next().map(|(id, _)| id))
}
