oidc-field-issuer = Uitgever
oidc-binding-help = De identiteitsprovider van dit account is { $name }.
oidc-binding-required = Single sign-on is verplicht, dus het wachtwoord en de passkeys werken niet. App-wachtwoorden wel.
oidc-binding-inactive = Deze koppeling heeft geen effect, omdat de provider of de rol van het account is gewijzigd.
oidc-unbound = De eerste login met het hoofdadres van het account koppelt het aan die identiteit.
oidc-subject = Subject-ID
oidc-bound = Gekoppeld sinds
