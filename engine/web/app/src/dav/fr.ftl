dav-side = Afficher ou masquer la colonne latérale
dav-name-book = Contacts
dav-name-calendar = Agenda
dav-name-collected = Destinataires collectés
dav-name-directory = Annuaire
dav-more = et { $count } de plus
dav-delete-title = Supprimer { $name } ?
dav-delete-body = Tout son contenu sera aussi supprimé, sur tous vos appareils. Cette action est irréversible.
dav-file = Fichier
dav-import = Importer
dav-import-into = Importer dans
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
error-dav-refused = Le serveur a refusé : { $message }
