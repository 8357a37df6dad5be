## Passwords

creds-password-changed = Ihr Passwort wurde geändert, und Ihre anderen Sitzungen sind beendet.
creds-password-not-permitted = Nur Ihr Administrator kann Ihr Passwort ändern.
creds-last-changed = Zuletzt geändert

## The Security screen

creds-security-help = Wie Sie sich anmelden, welche Geräte Zugriff haben und was in Ihrem Konto geschehen ist.
creds-security-help-other = Wie sich dieses Konto anmeldet. Sie können Passkeys, App-Passwörter und den zweiten Faktor widerrufen; hinzufügen kann sie nur der Inhaber.
creds-tab-sign-in = Anmeldung
creds-tab-sessions = Sitzungen
creds-tab-history = Verlauf
creds-factor = Zweiter Faktor
creds-factor-help = Die Anmeldung verlangt zusätzlich einen Code aus einer App auf Ihrem Handy. Ein gestohlenes Passwort genügt dann nicht.
creds-factor-off = Aus
creds-factor-due = Erforderlich, aber noch nicht eingerichtet
creds-factor-on-since = Aktiv seit { $date }
creds-factor-set-up = Einrichten
creds-factor-set-up-title = Zweiten Faktor einrichten
creds-factor-disable = Ausschalten
creds-factor-disable-title = Zweiten Faktor ausschalten
creds-factor-disable-help = Ihr Passwort allein öffnet dann wieder das Konto. Ihre Wiederherstellungscodes werden gelöscht.
creds-factor-disable-required = Ihre Rolle erfordert einen zweiten Faktor. Sie müssen also sofort einen neuen einrichten. Ihre Wiederherstellungscodes werden gelöscht.
creds-factor-disabled = Der zweite Faktor ist aus.
creds-codes-left = { $count ->
    [one] { $count } unbenutzter Code
   *[other] { $count } unbenutzte Codes
}
creds-codes-few = Ihre Wiederherstellungscodes gehen zur Neige. Erstellen Sie neue.
creds-codes-replace = Neue Codes erstellen
creds-codes-replace-action = Codes ersetzen
creds-codes-replace-help = Ihre bisherigen Wiederherstellungscodes werden ungültig.
creds-recovery = Wiederherstellungsadresse
creds-recovery-help = Wenn Sie Ihr Passwort vergessen, geht ein Link zum Festlegen eines neuen dorthin.
creds-recovery-confirmed = Bestätigte Adresse
creds-recovery-none = Keine
creds-recovery-add = Adresse hinzufügen
creds-recovery-change = Adresse ändern
creds-recovery-field-help = Eine Adresse, die Sie ohne dieses Konto lesen können.
creds-recovery-send = Bestätigungslink senden
creds-recovery-pending = Ein Link wurde an { $address } gesendet. Öffnen Sie ihn bis { $date }, um die Adresse zu bestätigen.
creds-recovery-remove = Adresse entfernen
creds-recovery-remove-help = Wenn Sie Ihr Passwort vergessen, kann Ihnen dann nur ein Administrator helfen.
creds-recovery-removed = Die Wiederherstellungsadresse wurde entfernt.
creds-app-title = App-Passwörter
creds-app-help = Ein eigenes Passwort für jede E-Mail-App, das sich einzeln widerrufen lässt. Mit einem zweiten Faktor funktioniert in E-Mail-Apps kein anderes.
creds-app-needed = Ihre E-Mail-Apps können sich erst verbinden, wenn Sie ein App-Passwort für sie erstellen.
creds-app-new = Neues App-Passwort
creds-app-name-help = Das Gerät oder die App dafür, etwa „Handy“.
creds-app-protocols = Protokolle
creds-protocol-imap = E-Mails lesen (IMAP)
creds-protocol-submission = E-Mails senden (SMTP)
creds-protocol-pop3 = E-Mails abholen (POP3)
creds-protocol-jmap = E-Mails lesen und senden (JMAP)
creds-protocol-dav = Kontakte und Kalender (CardDAV, CalDAV)
creds-protocol-managesieve = Regeln bearbeiten (ManageSieve)
creds-protocol-http = API ohne Verwaltung nutzen (HTTP)
creds-app-created = Melden Sie sich in der App als { $login } mit diesem Passwort an.
creds-app-created-on = Erstellt
creds-app-last-used = Zuletzt verwendet
creds-app-empty = Keine App-Passwörter
creds-app-empty-own = Erstellen Sie eines für jedes Handy und jeden Computer, der Ihre E-Mails liest.
creds-app-empty-other = Der Inhaber kann sie auf dieser Seite erstellen.
creds-revoke = Widerrufen
creds-app-revoke-title = { $count ->
    [one] Dieses App-Passwort widerrufen?
   *[other] { $count } App-Passwörter widerrufen?
}
creds-app-revoke-help = Die Verbindung von { $names } wird sofort getrennt. Das lässt sich nicht rückgängig machen.
creds-app-revoked = Das App-Passwort wurde widerrufen.

## What an administrator does

creds-no-password = Noch kein Passwort
creds-password-set = Das Passwort ist festgelegt.
creds-reset-failed = Der Link für ein neues Passwort konnte nicht an { $address } zugestellt werden
creds-reset-delayed = Der Link für ein neues Passwort an { $address } verzögert sich; die Zustellung wird erneut versucht
creds-confirmation-failed = Der Bestätigungslink konnte nicht an { $address } zugestellt werden
creds-confirmation-delayed = Der Bestätigungslink an { $address } verzögert sich; die Zustellung wird erneut versucht
creds-send-again = Erneut senden
creds-send-again-title = Einladung erneut senden
creds-send-again-help = Prüfen Sie die Adresse. Der frühere Link wird ungültig.
creds-send = Senden

## Passkeys

creds-revoke-others = Auch meine App-Passwörter, Passkeys und API-Tokens widerrufen
creds-passkeys = Passkeys
creds-passkeys-help = Mit einem Passkey melden Sie sich hier per Fingerabdruck, Gesicht oder PIN an, statt mit Passwort und Code.
creds-passkeys-unavailable = Um einen Passkey hinzuzufügen, öffnen Sie diese Seiten über ihren Hostnamen in einem aktuellen Browser.
creds-passkeys-empty = Es wurde kein Passkey hinzugefügt.
creds-passkey-add = Passkey hinzufügen
creds-passkey-added = Der Passkey wurde hinzugefügt.
creds-passkey-name-help = Das Gerät oder der Passwortmanager, der ihn speichert.
creds-passkey-used = Für { $host }, zuletzt verwendet am { $date }
creds-passkey-unused = Für { $host }, hinzugefügt am { $date }
creds-passkey-revoke = { $name } widerrufen
creds-passkey-remove = Passkey { $name } widerrufen?
creds-passkey-remove-help = Die damit begonnenen Sitzungen enden. Löschen Sie ihn auch vom Gerät.
creds-passkey-removed = Der Passkey wurde widerrufen.
error-unknown-passkey = Dieser Passkey existiert nicht mehr.
error-no-account-links = Ein Konto, das sich über den Identitätsanbieter oder das Verzeichnis Ihrer Organisation anmeldet, lässt sich nicht mit anderen Konten verknüpfen.
error-no-sign-in-link = Betreiber, Reseller, Support-Mitarbeiter und Konten mit verpflichtendem Single Sign-on erhalten keine Anmeldelinks.
