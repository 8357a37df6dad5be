error-directory-budget = Das Verzeichniskontingent Ihrer Organisation ist aufgebraucht. Entfernen Sie Aliasse, Listeneinträge oder Regeln, oder bitten Sie Ihren Anbieter um mehr.
error-account-budget = Dieses Konto hat seinen Anteil am Verzeichniskontingent aufgebraucht. Entfernen Sie Listeneinträge oder Regeln, oder bitten Sie Ihren Anbieter um mehr.
error-record-too-large = Diese Liste wäre zu groß. Teilen Sie sie auf oder entfernen Sie Einträge.
error-too-many-messages = Das Konto hat die Höchstzahl an Nachrichten erreicht. Löschen Sie einige.
