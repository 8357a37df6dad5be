ldap-own-password = Sie melden sich mit dem Passwort aus dem Verzeichnis Ihrer Organisation an. Ändern Sie es dort oder setzen Sie es dort zurück.
error-ldap-password = Der LDAP-Server prüft das Passwort dieses Kontos. Ändern Sie es dort oder setzen Sie es dort zurück.
