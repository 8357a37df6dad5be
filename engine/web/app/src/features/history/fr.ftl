past-help = Récupérez du courrier, des contacts et des événements supprimés, ou consultez votre boîte telle qu’elle était à un moment passé. Personne d’autre n’y a accès.
past-help-team = Récupérez du courrier supprimé, ou consultez la boîte telle qu’elle était plus tôt. Tous les membres de l’équipe peuvent le voir.
past-off = Ce serveur ne conserve pas le courrier supprimé.
past-deleted = Courrier supprimé
past-deleted-none = Aucun courrier supprimé
past-deleted-none-help = Un message apparaît ici lorsqu’il n’est plus dans aucun dossier, pas même dans la corbeille.
past-evicted = Une partie du courrier supprimé jusqu’au { $time } est perdue, car la conservation est limitée à { $size }.
past-moment = État antérieur
past-moment-none = Aucun courrier à ce moment
past-moment-none-help = Choisissez un autre moment.
past-time = Date et heure
past-time-help = Vous pouvez remonter jusqu’au { $since }.
past-range = Choisissez un moment passé, postérieur au { $since }.
past-show = Afficher la boîte
past-as-of = Votre boîte le { $time }
past-before = Afficher la boîte juste avant
past-search = Chercher un expéditeur ou un objet
past-folder-gone = { $name } (supprimé)
past-drafts-hide = Masqués
past-drafts-show = Affichés
past-flags = Marques
past-flag-unread = Non lu
past-flag-flagged = Suivi
past-flag-answered = Répondu
past-flag-draft = Brouillon
past-now = Maintenant
past-state-present = Toujours là
past-state-moved = Déplacé
past-state-trashed = Jeté
past-state-deleted = Supprimé
past-attachments = Pièces jointes
past-text-only = Seul le début du texte est affiché. Restaurez le message pour le voir en entier.
past-restore = Restaurer
past-restore-all = Tout restaurer
past-restore-folder = Restaurer ce dossier
past-restore-title = { $count ->
    [one] Restaurer { $count } message
   *[other] Restaurer { $count } messages
}
past-restore-help = Rien n’est retiré, et aucun dossier ne reçoit un message en double. Le courrier restauré compte dans votre espace de stockage.
past-place = Destination
past-place-original = Les dossiers d’origine
past-place-new = Un dossier à part
past-into = Nom du dossier
past-into-default = Restauration
past-moved = Recopier aussi les messages déplacés dans un autre dossier
past-reset = Rétablir aussi les marques des messages toujours présents
past-restored = { $count ->
    [0] Il ne manquait rien.
    [one] { $count } message est restauré.
   *[other] { $count } messages sont restaurés.
}
past-erase = Effacer définitivement
past-erase-title = { $count ->
    [one] Effacer définitivement ce message ?
   *[other] Effacer définitivement { $count } messages ?
}
past-erased = { $count ->
    [one] { $count } message est effacé.
   *[other] { $count } messages sont effacés.
}
past-kept = Ce qui est conservé
past-kept-help = Le courrier supprimé est conservé { $time } et ne compte pas dans votre espace de stockage. { $count ->
    [0] Aucun message n’est conservé actuellement.
    [one] { $count } message ({ $size }) est conservé actuellement.
   *[other] { $count } messages ({ $size }) sont conservés actuellement.
}
past-erase-all = Effacer l’historique
past-erase-all-title = Effacer l’historique ?
past-erase-all-body = Tout le courrier supprimé ({ $size }) et tous les états antérieurs de votre boîte, de vos contacts et de vos événements seront perdus. Le courrier de vos dossiers reste en place. Cette action est irréversible.
past-erased-all = L’historique est effacé.
past-documents = Contacts et événements
past-documents-none = Aucun contact ni événement antérieur
past-documents-none-help = La version précédente apparaît ici lorsqu’un contact ou un événement est modifié ou supprimé.
past-documents-help = La restauration remplace la version actuelle, qui apparaît alors dans cette liste. Une copie va dans le carnet d’adresses ou l’agenda « Restored ». Les participants ne reçoivent aucun message.
past-documents-search = Chercher un nom ou un titre
past-documents-kind = Type
past-documents-contact = Contact
past-documents-event = Événement
past-documents-until = Modifié ou supprimé
past-documents-copy = Restaurer une copie
past-documents-restored = { $count ->
    [0] Il ne manquait rien.
    [one] { $count } élément est restauré.
   *[other] { $count } éléments sont restaurés.
}
