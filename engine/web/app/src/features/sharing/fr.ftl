share-help = Donnez à des collègues l’accès à vos messages, agendas ou contacts. Ils gardent leurs propres identifiants, dans le webmail et dans leurs applications.
share-list = Qui a accès
share-list-help = Les changements prennent effet aussitôt. Si plusieurs entrées concernent une personne, leurs droits se cumulent.
share-empty = Rien n’est partagé
share-empty-help = Partagez un dossier, un agenda ou un carnet d’adresses, ou toute la boîte avec une équipe.
share-add = Nouveau partage
share-heading = Partager « { $name } »
share-submit = Partager
share-what = Quoi
share-who = Qui
share-with = Partager avec
share-person = Une personne
share-anyone = Tout le domaine
share-anyone-at = Tout le monde chez { $domain }
share-address = Adresse de la personne
share-access = Accès
share-access-of = Accès pour { $name }
share-revoked = Accès retiré : { $name }.
share-nobody = Pas encore de partage.
share-through-mailbox = Toute la boîte, et donc ce dossier, est partagée avec : { $list }.
share-manage = Voir tous les partages
share-whole = Toute la boîte
share-group-folder = Dossiers
share-group-calendar = Agendas
share-group-address-book = Carnets d’adresses
share-kind-mail = Messagerie
share-kind-folder = Dossier
share-kind-calendar = Agenda
share-kind-address-book = Carnet d’adresses
share-about-mail = Tous les dossiers sont partagés, y compris les futurs, mais ni les agendas ni les contacts. Tout le monde voit les mêmes drapeaux et les mêmes messages non lus.
share-about-folder = Les sous-dossiers existants ne sont pas inclus. Tout le monde voit les mêmes drapeaux et les mêmes messages non lus.
share-about-calendar = Les autres ne voient que les horaires des événements marqués comme privés.
share-about-address-book = Les autres voient tous les contacts et les groupes de ce carnet d’adresses.
share-not-permitted = Ce compte n’a pas l’autorisation de partager. Ses partages restent sans effet tant qu’un administrateur ne la lui accorde pas.
share-inactive-not-permitted = Partage non autorisé
share-inactive-no-directory = Annuaire désactivé
share-inactive-declined = Refusé
share-received = Partagé avec ce compte
share-received-help = Un partage refusé disparaît du webmail et de toutes les applications. Ce que la même personne partage ensuite arrive refusé.
share-received-from = De
share-decline = Refuser
share-decline-all = Tout refuser de cette personne
share-accept = Accepter
share-accept-all = Tout accepter de cette personne
error-no-directory = Le partage avec tout le monde exige l’annuaire du domaine, qui est désactivé. Saisissez une adresse.
error-unknown-share = Cet élément n’est plus partagé avec le compte.
error-whole-mailbox-shared = Toute la boîte est partagée. Refusez-la plutôt qu’un de ses dossiers.

## Levels

share-level-read = Lire
share-level-read-help = { $kind ->
    [calendar] Voir les événements.
    [address-book] Voir les contacts.
   *[other] Lire et rechercher. Les messages restent non lus.
}
share-level-write = Lire et modifier
share-level-write-help = { $kind ->
    [calendar] Aussi ajouter, modifier et supprimer des événements.
    [address-book] Aussi ajouter, modifier et supprimer des contacts.
    [folder] Aussi marquer, ajouter, déplacer et supprimer des messages, créer des sous-dossiers et supprimer le dossier.
   *[other] Aussi marquer, ajouter, déplacer et supprimer des messages, et créer et supprimer des dossiers.
}
share-level-send = Lire, modifier et envoyer avec cette adresse
share-level-send-help = Les brouillons et les messages envoyés sont conservés dans cette boîte.
share-custom = Droits particuliers ({ $rights })
share-allows = Peut { $list }.
share-no-effect = Ces lettres n’ont pas d’effet ici.
share-right-l = voir le dossier
share-right-r = lire les messages
share-right-s = marquer comme lu
share-right-w = poser des drapeaux et des étiquettes
share-right-i = ajouter des messages
share-right-p = envoyer avec cette adresse
share-right-k = créer des dossiers
share-right-x = renommer ou supprimer le dossier
share-right-t = marquer comme supprimé
share-right-e = effacer les messages marqués comme supprimés
share-right-a = modifier les accès
share-item-right-r = lire les entrées
share-item-right-i = ajouter des entrées
share-item-right-w = modifier les entrées
share-item-right-t = supprimer des entrées
share-item-right-a = modifier les accès
