share-help = Geef collega’s toegang tot uw e-mail, agenda’s of contacten. Zij gebruiken hun eigen login, in de webmail en in hun apps.
share-list = Wie toegang heeft
share-list-help = Wijzigingen gelden direct. Als meerdere vermeldingen voor iemand gelden, worden de rechten opgeteld.
share-empty = Er wordt niets gedeeld
share-empty-help = Deel een map, een agenda of een adresboek, of de hele mailbox met een team.
share-add = Iets delen
share-heading = ‘{ $name }’ delen
share-submit = Delen
share-what = Wat
share-who = Wie
share-with = Delen met
share-person = Eén persoon
share-anyone = Iedereen in het domein
share-anyone-at = Iedereen bij { $domain }
share-address = Adres van de persoon
share-access = Toegang
share-access-of = Toegang voor { $name }
share-revoked = Verwijderd: { $name }.
share-nobody = Nog met niemand gedeeld.
share-through-mailbox = De hele mailbox, en dus ook deze map, is gedeeld met: { $list }.
share-manage = Alles tonen wat gedeeld is
share-whole = Hele mailbox
share-group-folder = Mappen
share-group-calendar = Agenda’s
share-group-address-book = Adresboeken
share-kind-mail = E-mail
share-kind-folder = Map
share-kind-calendar = Agenda
share-kind-address-book = Adresboek
share-about-mail = Alle mappen worden gedeeld, ook toekomstige. Agenda’s en contacten niet. Iedereen ziet dezelfde vlaggen en dezelfde leesstatus.
share-about-folder = Bestaande submappen horen er niet bij. Iedereen ziet dezelfde vlaggen en dezelfde leesstatus.
share-about-calendar = Van afspraken die als privé zijn gemarkeerd, zien anderen alleen de tijden.
share-about-address-book = Anderen zien alle contacten en groepen in dit adresboek.
share-not-permitted = Dit account mag niet delen. Wat het deelt, heeft geen effect tot een beheerder dat toestaat.
share-inactive-not-permitted = Delen niet toegestaan
share-inactive-no-directory = Adreslijst uit
share-inactive-declined = Geweigerd
share-received = Met dit account gedeeld
share-received-help = Wat u weigert, verdwijnt uit de webmail en uit alle apps. Wat dezelfde persoon later deelt, is meteen geweigerd.
share-received-from = Van
share-decline = Weigeren
share-decline-all = Alles van deze persoon weigeren
share-accept = Accepteren
share-accept-all = Alles van deze persoon accepteren
error-no-directory = Delen met iedereen vereist de adreslijst van het domein, en die is uitgeschakeld. Vul een adres in.
error-unknown-share = Dit wordt niet meer met het account gedeeld.
error-whole-mailbox-shared = De hele mailbox is gedeeld. Weiger die in plaats van een van de mappen.
share-level-read = Lezen
share-level-read-help = { $kind ->
    [calendar] De afspraken zien.
    [address-book] De contacten zien.
   *[other] Lezen en zoeken. Berichten blijven ongelezen.
}
share-level-write = Lezen en wijzigen
share-level-write-help = { $kind ->
    [calendar] Ook afspraken toevoegen, wijzigen en verwijderen.
    [address-book] Ook contacten toevoegen, wijzigen en verwijderen.
    [folder] Ook berichten markeren, toevoegen, verplaatsen en verwijderen, submappen aanmaken en de map verwijderen.
   *[other] Ook berichten markeren, toevoegen, verplaatsen en verwijderen, en mappen aanmaken en verwijderen.
}
share-level-send = Lezen, wijzigen en met dit adres verzenden
share-level-send-help = Concepten en verzonden berichten blijven in deze mailbox.
share-custom = Aangepaste rechten ({ $rights })
share-allows = Mag { $list }.
share-no-effect = Deze letters hebben hier geen effect.
share-right-l = de map zien
share-right-r = berichten lezen
share-right-s = als gelezen markeren
share-right-w = vlaggen en labels plaatsen
share-right-i = berichten toevoegen
share-right-p = met dit adres verzenden
share-right-k = mappen aanmaken
share-right-x = de map hernoemen of verwijderen
share-right-t = als verwijderd markeren
share-right-e = als verwijderd gemarkeerde berichten wissen
share-right-a = de toegang wijzigen
share-item-right-r = items lezen
share-item-right-i = items toevoegen
share-item-right-w = items wijzigen
share-item-right-t = items verwijderen
share-item-right-a = de toegang wijzigen
