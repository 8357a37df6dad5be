//! Tests settings of ACME before they are saved. It registers no account, and places no order.

use crate::dns_challenge::ChallengeRecord;
use crate::order::{Authority, HTTP_LIMITS};
use crate::renewal::check_name;
use crate::schedule::Problem;
use crate::{CertificateService, ChallengeKind, Setup};
use bytes::Bytes;
use serde_json::Value;
use std::sync::Arc;

impl CertificateService {
    /// Checks that the CA answers, that the node's names have addresses, and that their `dns-01` records
    /// can be published if that is the challenge. Returns the result in a sentence.
    ///
    /// # Errors
    /// A sentence that names the first obstacle.
    #[crate::boxed]
    pub async fn test(&self, setup: Setup) -> Result<String, String> {
        let setup = Arc::new(setup);
        let url = &setup.acme.directory;
        let failed = |reason: String| format!("no valid response from the CA at {url}: {reason}");
        let request =
            hyper::Request::get(url).body(Bytes::new()).map_err(|error| failed(error.to_string()))?;
        let response = self.net.http().unguarded().send(request, HTTP_LIMITS).await;
        let response = response.map_err(|error| failed(error.to_string()))?;
        let directory: Value = serde_json::from_slice(response.body()).unwrap_or_default();
        if directory.get("newOrder").is_none() {
            return Err(failed("it is no ACME directory".to_owned()));
        }
        let binding = Authority::new(self, Arc::clone(&setup)).binding().map_err(Problem::into_message)?;
        if binding.is_none() && directory.pointer("/meta/externalAccountRequired") == Some(&Value::Bool(true))
        {
            return Err("the CA requires an external account binding; give its key ID and key".to_owned());
        }
        let names = setup.server_names();
        for name in &names {
            check_name(self, name, None).await.map_err(Problem::into_message)?;
            if setup.acme.challenge == ChallengeKind::Dns {
                let record =
                    ChallengeRecord::find(self, &setup, name).await.map_err(Problem::into_message)?;
                record.ok_or_else(|| format!("_acme-challenge.{name} is in no zone of dns_update.server"))?;
            }
        }
        Ok(format!(
            "The CA answers, and the DNS has {}. Only an order shows whether the CA can reach the server.",
            names.join(", ")
        ))
    }
}
