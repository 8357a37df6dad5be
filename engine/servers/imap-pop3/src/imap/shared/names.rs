//! The other users' namespace (RFC 2342): `Other Users/ADDRESS/NAME`.

use estafette_directory::Directory;
use estafette_imap::codec::command::Mailbox;
use estafette_imap::session::OTHER_USERS;
use estafette_mailbox::SEPARATOR;
use estafette_types::{AccountId, Address};

/// Stands for the separator in an address, which must be one level: U+2215 DIVISION SLASH.
const SEPARATOR_IN_ADDRESS: &str = "\u{2215}";

/// Whether a name lies in the namespace, where no personal mailbox can be created.
pub(super) fn is_reserved(name: &Mailbox) -> bool {
    name.as_str().split(SEPARATOR).next() == Some(OTHER_USERS)
}

/// Splits the name of a shared mailbox into its owner's address and the rest. A name without an
/// address is personal, because other protocols can create it.
pub(super) fn split(name: &Mailbox) -> Option<(&str, &str)> {
    let below = name.as_str().strip_prefix(OTHER_USERS)?.strip_prefix(SEPARATOR)?;
    Some(below.split_once(SEPARATOR).unwrap_or((below, ""))).filter(|(address, _)| address.contains('@'))
}

pub(super) fn is_shared(name: &Mailbox) -> bool {
    split(name).is_some()
}

/// The inverse of [`split`]; `None` if the name is too long.
pub(super) fn join(address: &str, name: &Mailbox) -> Option<Mailbox> {
    Mailbox::new(&format!("{OTHER_USERS}{SEPARATOR}{address}{SEPARATOR}{name}"))
}

/// The accounts that share mail with `user`, each with its level in the namespace. No other
/// account is ever looked up, so that names reveal nothing about them.
pub(super) fn owners(directory: &Directory, user: AccountId) -> Vec<(AccountId, String)> {
    let owners = directory.sharing_mail_with(user).into_iter();
    owners
        .filter_map(|(owner, _)| {
            let address = directory.primary_address(owner)?.to_string().to_lowercase();
            Some((owner.id, address.replace(SEPARATOR, SEPARATOR_IN_ADDRESS)))
        })
        .collect()
}

/// The present form of a subscribed name, after a rename of its owner's domain or a change of the
/// primary address. `owners` is the result of [`owners`].
pub(super) fn present(directory: &Directory, owners: &[(AccountId, String)], name: &Mailbox) -> Mailbox {
    let renamed = || {
        let (level, rest) = split(name).filter(|(level, _)| owners.iter().all(|(_, now)| now != level))?;
        let address = Address::parse(&level.replace(SEPARATOR_IN_ADDRESS, "/")).ok()?;
        let (_, now) = owners.iter().find(|(owner, _)| had_address(directory, *owner, &address))?;
        join(now, &Mailbox::new(rest)?)
    };
    renamed().unwrap_or_else(|| name.clone())
}

fn had_address(directory: &Directory, owner: AccountId, address: &Address) -> bool {
    let Some(account) = directory.account(owner) else { return false };
    let Some(domain) = account.domain.and_then(|id| directory.domain(id)) else { return false };
    let mut names = domain.former_names.iter().map(|(name, _)| name).chain([&domain.name]);
    names.any(|name| *name == address.domain)
        && account.addresses.iter().any(|own| own.local.folded() == address.local.folded())
}
