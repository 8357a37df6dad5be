oidc-field-issuer = Aussteller
oidc-binding-help = Der Identitätsanbieter dieses Kontos ist { $name }.
oidc-binding-required = Single Sign-on ist Pflicht. Passwort und Passkeys funktionieren daher nicht, App-Passwörter schon.
oidc-binding-inactive = Diese Zuordnung ist wirkungslos, weil sich der Anbieter oder die Rolle des Kontos geändert hat.
oidc-unbound = Die erste Anmeldung mit der Hauptadresse des Kontos ordnet es dieser Identität zu.
oidc-subject = Kennung (Subject)
oidc-bound = Zugeordnet seit
