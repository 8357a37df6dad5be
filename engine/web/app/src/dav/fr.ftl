dav-side = Afficher ou masquer la colonne latérale
dav-name-book = Contacts
dav-name-calendar = Agenda
dav-name-collected = Destinataires collectés
dav-name-directory = Annuaire
dav-more = et { $count } de plus
dav-delete-title = Supprimer { $name } ?
dav-delete-body = Tout son contenu sera aussi supprimé, sur tous vos appareils. Cette action est irréversible.
dav-share = Partager…
dav-shared = Partagés avec vous
dav-read-only = Lecture seule
dav-unsubscribe = Se désabonner
dav-unsubscribe-title = Se désabonner de { $name } ?
dav-unsubscribe-body = Ses événements disparaîtront de tous vos appareils. L’agenda externe ne change pas.
dav-decline = Refuser
dav-decline-title = Refuser { $name } ?
dav-decline-body = Il disparaîtra de tous vos appareils et ne changera pas pour son propriétaire. Vous pourrez l’accepter de nouveau dans vos réglages, sous Partage.
dav-file = Fichier
dav-import = Importer
dav-import-into = Importer dans
dav-import-server = Pour copier tous vos agendas et contacts depuis un autre serveur, voir :
dav-import-empty = Ce fichier ne contient rien qui puisse être importé.
dav-import-found = À importer : { $count }. Déjà présents : { $known }.
dav-import-preview = Aperçu
dav-import-known = Déjà présent
dav-imported = { $count ->
    [one] { $count } élément importé.
   *[other] { $count } éléments importés.
}
error-dav-invalid = Le serveur a jugé ces données invalides : { $message }
error-dav-exists = Une entrée ayant le même identifiant existe déjà.
error-dav-reload = Les données ont changé. Rechargez la page.
error-dav-gone = Cet élément n’existe plus. Il a peut-être été supprimé ailleurs.
error-dav-conflict = Cet élément a été modifié ailleurs entre-temps : rien n’a été enregistré. Réessayez pour appliquer votre modification à la nouvelle version.
error-dav-denied = Vous n’avez pas le droit de faire cela.
error-dav-unfetched = Le serveur n’a pas pu récupérer cet agenda ({ $message }). Vérifiez l’adresse.
error-dav-unsent = Le message n’a pas pu être envoyé ({ $message }).
error-dav-refused = Le serveur a refusé : { $message }
