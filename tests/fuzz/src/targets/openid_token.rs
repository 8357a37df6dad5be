//! Reads the input as a key set, as claims and as a JWT. No token without a signature verifies, and no
//! claims pass as an access token without the audience.

use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine as _};
use estafette_auth::openid::claims::Claims;
use estafette_auth::openid::jwt::{Jwt, KeySet};
use estafette_directory::OpenIdSettings;

pub(super) fn run(data: &[u8]) {
    let settings = OpenIdSettings { issuer: "https://id.test".into(), ..OpenIdSettings::default() };
    // Mutated base64 is rarely valid, so the lines are the header, the claims and the key set.
    let mut lines = data.split(|byte| *byte == b'\n');
    let [header, claims, keys] = [(); 3].map(|()| lines.next().unwrap_or_default());
    if let Some(claims) = Claims::parse(claims) {
        assert!(claims.of_access_token(&settings, "at+jwt", 0).is_err());
        assert!(claims.of_introspection(&settings, 0).is_err());
        let settings = OpenIdSettings { audience: "mail".into(), client_id: "mail".into(), ..settings };
        let _ = (claims.of_access_token(&settings, "jwt", 0), claims.of_id_token(&settings, "n", 0));
    }
    let text =
        format!("{}.{}.", BASE64_URL_SAFE_NO_PAD.encode(header), BASE64_URL_SAFE_NO_PAD.encode(claims));
    if let (Ok(token), Ok(keys)) = (Jwt::parse(&text), KeySet::parse(keys)) {
        assert!(!keys.verifies(&token));
    }
    let _ = Jwt::parse(&String::from_utf8_lossy(data));
}
