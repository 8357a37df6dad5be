## Signing in

sign-in-title = Anmelden
sign-in-username = Benutzername oder Adresse
sign-in-password = Passwort
sign-in-remember = Angemeldet bleiben
sign-in-forgot = Passwort vergessen?
sign-in-or = oder
sign-in-passkey = Passkey verwenden
sign-in-link-advice = Öffnen Sie den Link auf der Website Ihres Anbieters erneut oder melden Sie sich mit Ihrem Passwort an.
sign-in-link-other = Sie sind als { $present } angemeldet. Dieser Link gilt für { $login }.
sign-in-link-continue = Weiter als { $login }
sign-in-link-notice = Sie sind über einen Anmeldelink hier. E-Mails bleiben gesperrt, und die meisten Änderungen erfordern Ihr Passwort.
sign-in-continue = Weiter
sign-in-other = Mit anderem Konto anmelden
sign-in-code = Code
sign-in-code-help = Die sechs Ziffern aus Ihrer Authenticator-App.
sign-in-recovery-code = Wiederherstellungscode
sign-in-recovery-help = Einer der Codes, die Sie gespeichert haben. Jeder gilt einmal.
sign-in-use-recovery = Wiederherstellungscode verwenden
sign-in-use-app = App verwenden
sign-in-choice-code-help = Dieses Konto hat einen zweiten Faktor. Geben Sie einen Code aus seiner Authenticator-App oder einen Wiederherstellungscode ein.
sign-in-again-help = Ihre Sitzung ist beendet. Ihre Eingaben bleiben erhalten.
sign-in-step-password = Anmelden
sign-in-step-password-help = Öffnen Sie Ihre E-Mails und Einstellungen.
sign-in-step-second-factor-due = Zweiter Faktor
sign-in-step-second-factor-due-help = Ihr Konto verlangt zusätzlich einen Code.
sign-in-step-account-choice-due = Konto auswählen
sign-in-step-account-choice-due-help = Im Menü mit Ihrem Namen können Sie jederzeit wechseln.
sign-in-step-must-change-password = Neues Passwort wählen
sign-in-step-must-change-password-help = Sie müssen Ihr Passwort ändern, bevor Sie fortfahren.
sign-in-step-must-set-up-second-factor = Zweiten Faktor einrichten
sign-in-step-must-set-up-second-factor-help = Ihre Rolle erfordert einen zweiten Faktor. Richten Sie ihn ein, um fortzufahren.

## Sessions and history

sessions-help = Die Browser und E-Mail-Apps, die gerade angemeldet sind. Wenn Sie einen Eintrag nicht kennen, ändern Sie das Passwort.

## Linked accounts

links-help = Wechseln Sie ohne neue Anmeldung zwischen Ihren Konten. Eine Verknüpfung endet, wenn sich das Passwort oder der zweite Faktor des anderen Kontos ändert.
links-switch-to = Wechseln zu

## API tokens

tokens-title = API-Tokens

## Errors

error-session-ended = Ihre Sitzung ist beendet. Melden Sie sich erneut an.
error-sign-in-incomplete = Die Anmeldung ist bei einem anderen Schritt. Laden Sie die Seite neu.
error-must-change-password = Das Passwort des Kontos muss zuerst geändert werden. Melden Sie sich dort direkt an.
error-must-set-up-second-factor = Das Konto braucht zuerst einen zweiten Faktor. Melden Sie sich dort direkt an.
error-domain-suspended = Diese Domain ist gesperrt. Wenden Sie sich an Ihren Anbieter.
error-https-required = Die Anmeldung erfordert eine verschlüsselte Verbindung. Öffnen Sie diese Seite mit https://.
error-direct-sign-in-required = Melden Sie sich dafür mit dem eigenen Passwort dieses Kontos an.
error-code-required = Dieses Konto hat einen zweiten Faktor. Geben Sie einen Code ein.
error-wrong-code = Dieser Code ist falsch oder schon verwendet. Warten Sie auf den nächsten.
error-wrong-password = Das ist nicht das aktuelle Passwort.
error-link-refused = Der Benutzername oder das Passwort des anderen Kontos ist falsch.
error-link-to-self = Dieses Konto nutzen Sie gerade. Geben Sie ein anderes an.
error-out-of-scope = Das Token oder App-Passwort erlaubt das nicht.
error-invalid-api-token = Das API-Token ist unbekannt, widerrufen oder abgelaufen.
error-unknown-api-token = Dieses Token wurde bereits widerrufen.
error-invalid-token-name = Geben Sie einen Namen mit höchstens 100 Zeichen ein.
error-expiry-in-past = Wählen Sie ein Datum in der Zukunft.
error-no-areas = Wählen Sie mindestens einen Bereich.
error-unknown-token-domain = Sie verwalten keine Domain mit diesem Namen.
confirm-sign-in-title = Bestätigen Sie Ihre Identität
confirm-sign-in-help = Diese Aktion erfordert eine erneute Anmeldung. Geben Sie Ihr Passwort ein oder verwenden Sie einen Passkey.
confirm-sign-in-provider-help = Diese Aktion erfordert eine erneute Anmeldung bei Ihrem Identitätsanbieter.
error-single-sign-on-only = Dieses Konto nutzt Single Sign-on. Melden Sie sich mit dem Zugang Ihrer Organisation an.
error-link-opens-no-mail = Ein Anmeldelink öffnet keine E-Mails. Bestätigen Sie oben auf der Seite Ihre Identität.
error-passkey-host = Passkeys brauchen einen Hostnamen. Öffnen Sie diese Seite über den Namen des Servers.
error-passkey-expired = Das hat zu lange gedauert. Versuchen Sie es erneut.
error-passkey-not-registered = Dieser Passkey ist hier nicht registriert. Melden Sie sich auf andere Weise an.
error-passkey-refused = Der Passkey wurde nicht akzeptiert. Er muss mit einer PIN oder einem Fingerabdruck geschützt sein.
error-passkey-cancelled = Es wurde kein Passkey verwendet.
error-passkey-exists = Dieses Gerät hat bereits einen Passkey für das Konto.
error-other-passkey = Dieser Passkey gehört zu einem anderen Konto.
confirm-sign-in-password = Ihr Passwort
confirm-sign-in = Bestätigen
error-recent-sign-in-required = Es wurde nichts geändert. Versuchen Sie es erneut und bestätigen Sie mit Ihrem Passwort.
