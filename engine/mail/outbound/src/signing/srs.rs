//! Rewrites the envelope sender of forwarded mail. `estafette-delivery` reverses the addresses.

use crate::signing::{Error, Keyring};
use base64::prelude::{BASE64_STANDARD, Engine as _};
use estafette_directory::{Change, DataKey, Sealed, SrsChange};
use estafette_srs::Srs;
use estafette_types::{Address, Domain, LocalPart};

impl Keyring {
    /// Makes a random SRS secret. It is text, like a line of postsrsd's file of secrets.
    ///
    /// # Errors
    /// [`Error::Random`].
    pub fn new_srs_secret(data_key: &DataKey) -> Result<Sealed, Error> {
        let mut random = [0; 24];
        getrandom::fill(&mut random).map_err(|_| Error::Random)?;
        Ok(data_key.seal(BASE64_STANDARD.encode(random).as_bytes()))
    }

    /// Returns the address in `domain` that stands for `sender`, dated `seconds` after 1970. Makes
    /// the first secret if there is none. Returns `None` if the address would be too long.
    ///
    /// # Errors
    /// [`Error::Peers`] if the first secret cannot be committed.
    #[crate::boxed]
    pub async fn srs_address(
        &self,
        sender: &Address,
        domain: Domain,
        seconds: u64,
    ) -> Result<Option<Address>, Error> {
        let key = self.directory().data_key();
        let first = || self.directory().read().srs().secrets.first().cloned();
        if first().is_none() {
            self.initialize(Change::Srs(SrsChange::Initialize(Keyring::new_srs_secret(key)?))).await?;
        }
        let srs = Srs::new(first().map(|secret| key.open(&secret)).transpose()?);
        // With A-labels, the local part needs SMTPUTF8 only if the original one does.
        let local = srs.forward(sender.local.as_str(), &sender.domain.to_ascii(), seconds).ok();
        let local = local.and_then(|local| LocalPart::parse_foreign(&local).ok());
        Ok(local.map(|local| Address { local, domain }))
    }
}
