## Words that any screen may use

save = Enregistrer
saved = Enregistré.
cancel = Annuler
close = Fermer
delete = Supprimer
deleted = Supprimé.
remove = Retirer
edit = Modifier
add = Ajouter
create = Créer
back = Retour
next = Suivant
done = Terminé
failed = Échec
search = Rechercher
undo = Annuler
retry = Réessayer
copy = Copier
download = Télécharger
yes = Oui
no = Non
on = Activé
off = Désactivé
none = Aucun
never = Jamais
unlimited = Illimité
default = Par défaut
required = Remplissez ce champ.
name = Nom
address = Adresse
domain = Domaine
account = Compte
state = État
date = Date
keycap-control = Ctrl
size = Taille
size-units = o Ko Mo Go To Po
actions = Actions
description = Description
enabled = Activé
disabled = Désactivé
used-of = { $used } sur { $total }
mail-subject = Objet
mail-from = De
mail-to = À
mail-no-subject = (sans objet)

## Components

loading = Chargement
undone = Action annulée.
dismiss = Masquer
notifications = Notifications
close-dialog = Quitter cette fenêtre
copied = Copié
copy-failed = Le navigateur n’a pas autorisé la copie. Sélectionnez le texte et copiez-le vous-même.
shown-once = À copier maintenant : cette valeur ne sera plus affichée.
type-to-confirm = Saisissez { $name } pour confirmer
unsaved-title = Abandonner vos modifications ?
unsaved-body = Votre saisie n’a pas été enregistrée.
unsaved-discard = Abandonner
unsaved-keep = Continuer la saisie
field-invalid = Cette valeur est incomplète ou incorrecte.
field-minimum = Saisissez au moins { $min }.
field-maximum = Saisissez au plus { $max }.
reveal = Afficher la saisie
conceal = Masquer la saisie
unit = Unité
remove-entry = Retirer { $name }
suggestions = Suggestions
invalid-address = Adresse incorrecte
file-choose = Choisir un fichier
file-drop = ou le déposer ici
selection = Sélection
select-all = Tout sélectionner
select-row = Sélectionner { $name }
select-invert = Inverser
selected-count = { $count ->
    [one] { $count } sélectionné
   *[other] { $count } sélectionnés
}
actions-for = Actions pour { $name }
row-count = { $count ->
    [one] { $count } élément
   *[other] { $count } éléments
}
page-first = Première page
page-previous = Précédent
page-next = Suivant
filter-any = Tous
list-narrow = Filtrer la liste
list-options = { $count ->
    [0] Filtres
   *[other] Filtres ({ $count })
}
row-more = En savoir plus sur { $name }
list-empty = Rien pour l’instant
no-match = Aucun résultat
no-match-help = Essayez d’autres mots ou retirez un filtre.
show-all = Tout afficher
bulk-done = { $more ->
    [0] Terminé : { $names }.
   *[other] Terminé : { $names } et { $more } de plus.
}
bulk-failed = { $failed ->
    [one] { $failed } échec
   *[other] { $failed } échecs
} sur { $total }
chart-table = Afficher les chiffres

## The frame

navigation = Navigation
breadcrumbs = Fil d’Ariane
skip-to-content = Aller au contenu
nav-tabs = Pages liées
nav-group-people = Boîtes
nav-group-mail = Traitement du courrier
nav-group-customers = Hébergement
nav-group-access = Accès
nav-group-data = Données
nav-group-server = Serveur
nav-group-settings = Réglages
nav-log = Journal et statistiques
nav-access = Connexion et rôles
nav-spam = Spam et quarantaine
nav-rights = Délégués et droits
nav-rules = Transfert et règles
nav-security = Sécurité et partage
nav-storage = Stockage et sauvegardes
nav-provider = Réglages de l’hébergeur
nav-backups = Sauvegardes
view-only = Lecture seule
my-organisation = Mon organisation
my-account = Mon compte
switch-domain = Changer de domaine
user-menu = Menu de { $name }
language = Langue
theme = Thème
theme-system = Comme le système
theme-light = Clair
theme-dark = Sombre
sign-out = Se déconnecter
session-expired-title = Reconnectez-vous
reload = Recharger
go-home = Aller à l’accueil
not-found-title = Page introuvable
not-found-text = Il n’y a aucune page à cette adresse
not-found-help = Le lien est peut-être ancien ou mal saisi.
forbidden-title = Accès refusé
forbidden-text = Votre compte ne peut pas ouvrir cette page
forbidden-help = Adressez-vous à votre administrateur si vous en avez besoin.
crashed-title = Une erreur s’est produite
crashed-text = Cette page n’a pas pu s’afficher
crashed-help = La connexion a peut-être échoué, ou le serveur a été mis à jour.
offline-notice = Hors ligne. Le courrier récent reste lisible.
offline-signed-out = Votre courrier a été effacé de cet appareil. La session prendra fin quand cette page pourra joindre le serveur.
on-old-server = Ce compte est encore sur son ancien serveur. Le courrier présent ici n’est qu’une copie. Les transferts, règles et mots de passe définis ici sont sans effet sur ce serveur.
