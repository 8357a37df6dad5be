accounts-help = Les personnes de ce domaine, ses boîtes d’équipe et ses salles. Sélectionnez-en plusieurs pour les modifier d’un coup.
accounts-account-help = Les réglages qui vous reviennent en tant qu’administrateur de ce compte.
accounts-create = Nouveau compte
accounts-created = Le compte { $name } est créé
accounts-username = Identifiant
accounts-last-sign-in = Dernière connexion
accounts-last-received = Dernier courrier
accounts-messages = Messages
accounts-unknown = Inconnu pour l’instant
accounts-left = { $count ->
    [0] L’offre ne permet plus de boîte supplémentaire.
    [one] L’offre permet encore une boîte.
   *[other] L’offre permet encore { $count } boîtes.
}
accounts-no-limit = L’offre ne limite pas le nombre de boîtes.
accounts-empty = Aucun compte pour l’instant
accounts-empty-help = Créez un compte, ou importez-en plusieurs depuis un fichier CSV.
accounts-active = Actif
accounts-state-full = Plein
accounts-enabled = Connexion autorisée
accounts-disabled = Connexion désactivée
accounts-disabled-short = Désactivé
accounts-disabled-help = Met fin à toutes les sessions et met en pause les transferts vers l’extérieur. Le courrier reste accepté. Les mots de passe d’application et les jetons d’API sont révoqués.
accounts-imposed = Imposé par un opérateur. Seul un opérateur peut le modifier.
accounts-own-left-out = Votre propre compte est exclu de cette action.
accounts-locked = Verrouillé
accounts-locked-help = Ferme le compte aux délégués qui ne peuvent pas ouvrir les comptes verrouillés. Annule son invitation, met fin à ses sessions web et supprime le mot de passe ou le transfert définis par un délégué.
accounts-nearly-full = Presque plein
accounts-leaver = Sorti de l’annuaire
accounts-no-password = Sans mot de passe
accounts-invitation-failed = Invitation non remise
accounts-no-mailbox = Sans boîte
accounts-disable = Désactiver
accounts-enable = Activer
accounts-lock = Verrouiller
accounts-unlock = Déverrouiller
accounts-export = Exporter en CSV
accounts-set-quota = Définir le quota
accounts-set-quota-for = { $count ->
    [one] Quota de { $count } compte
   *[other] Quota de { $count } comptes
}
accounts-quota = Quota
accounts-quota-default = Celui du domaine ({ $size })
accounts-quota-size = Une autre taille
accounts-quota-left = Reste à attribuer dans l’offre : { $size }.
accounts-role = Rôle
accounts-role-owner = Titulaire de la boîte
accounts-role-domain-administrator = Administrateur du domaine
accounts-role-reseller = Revendeur
accounts-role-support = Assistance
accounts-role-operator = Opérateur
accounts-permissions = Autorisations
accounts-removal = Suppression
accounts-removal-help = Pour empêcher la connexion tout en recevant le courrier, désactivez plutôt le compte.
accounts-delete = Supprimer le compte
accounts-delete-title = Supprimer { $name } ?
accounts-delete-many = Supprimer { $count } comptes ?
accounts-delete-body = Cela supprime { $count ->
    [one] { $count } message
   *[other] { $count } messages
} ({ $size }) et tous les réglages. Le courrier et les connexions sont aussitôt refusés.
accounts-delete-uncounted = Cela supprime tous les messages, impossibles à compter pour l’instant, et tous les réglages.
accounts-dead-destination = Destination injoignable
accounts-paused-forwards = Transfert en pause
accounts-references = Du courrier arrive aussi par :
accounts-more = et { $count } de plus
accounts-reference-alias = l’alias { $name }
accounts-reference-disposable-alias = l’adresse jetable { $name }, supprimée elle aussi
accounts-reference-group = le groupe { $name }
accounts-reference-forward = le transfert de { $name }
accounts-reference-bcc = les copies de { $name }
accounts-reference-auto-reply = une réponse automatique de { $name }
accounts-reference-catch-all = les adresses inconnues de { $name }
accounts-reference-rule = une règle de { $name }, qui cessera de transférer
accounts-successor = Successeur
accounts-successor-none = Personne
accounts-successor-help = Ce compte reçoit désormais ce courrier. À défaut, un alias sans autre destination est supprimé, et les adresses par défaut reviennent à l’administrateur.
accounts-addresses = Adresses
accounts-addresses-help = Le courrier de chacune arrive dans la même boîte, et chacune permet de se connecter.
accounts-primary = Adresse principale
accounts-make-primary = En faire l’adresse principale
accounts-address-on = Reçoit le courrier
accounts-address-off = Refuse le courrier
accounts-switch-on = Activer
accounts-switch-off = Désactiver
accounts-address-new = Adresse supplémentaire
accounts-address-add = Ajouter l’adresse
accounts-login-names = Anciens identifiants
accounts-login-names-help = Le compte peut aussi se connecter avec ces identifiants. Pendant une migration, le premier est celui de l’ancien serveur.
accounts-login-name-new = Identifiant à ajouter
accounts-login-name-help = Seul un opérateur peut ajouter un identifiant hors de ce domaine, comme web12p3.
accounts-login-name-add = Ajouter l’identifiant
accounts-send-as = Envoyer en tant que
accounts-send-as-help = Le compte peut toujours envoyer depuis ses propres adresses. Vous pouvez en autoriser d’autres ici.
accounts-sender = Expéditeur
accounts-sender-help = Une adresse de l’un de vos domaines, ou @ suivi du domaine pour toutes ses adresses.
accounts-sender-add = Autoriser l’expéditeur
accounts-lapsed = Caduc : le domaine a changé de titulaire

import-help = Créez de nombreux comptes d’un coup. Un aperçu s’affiche avant toute création.
import-file = Fichier
import-rows = Lignes
import-rows-help = Choisissez un fichier ou collez des cellules d’un tableur. La première ligne nomme les colonnes : address et, au choix, name, quota, password, send_to (l’adresse qui reçoit l’invitation), kind (person, team ou room) et members.
import-invite = Inviter les comptes sans mot de passe
import-invite-help = Ils reçoivent un lien pour en choisir un. Sinon, les mots de passe sont générés.
import-welcome = Déposer un message de bienvenue dans chaque boîte
import-check = Aperçu
import-line = Ligne
import-row-ready = Prêt
import-row-bad = Erreur
import-good = { $count ->
    [one] { $count } compte peut être créé
   *[other] { $count } comptes peuvent être créés
}
import-bad = { $count ->
    [one] { $count } ligne contient une erreur et est ignorée.
   *[other] { $count } lignes contiennent des erreurs et sont ignorées.
}
import-nothing-yet = Rien n’a encore été créé.
import-create = { $count ->
    [one] Créer { $count } compte
   *[other] Créer { $count } comptes
}
import-created = { $count ->
    [one] { $count } compte a été créé
   *[other] { $count } comptes ont été créés
}
import-progress = Comptes créés
import-stopped = L’import s’est interrompu
import-secrets = Les mots de passe et les liens d’invitation ne sont affichés qu’ici. Téléchargez le résultat avant de quitter la page.
import-download = Télécharger le résultat
import-correct = Corriger les lignes
import-leave = Quitter sans le résultat ?
import-leave-action = Quitter
error-csv-no-header = La première ligne doit nommer les colonnes, dont une « address ».
import-ignored = Ces colonnes ne sont pas importées : { $columns }. Les nouveaux comptes sont activés et reçoivent de nouveaux identifiants.
error-csv-bad-column = La colonne « { $name } » est inconnue ou répétée. Utilisez celles-ci : { $columns }.
error-csv-no-rows = Ajoutez au moins une ligne sous la première.
error-csv-too-many-rows = Il y a plus de { $max } lignes. Scindez le fichier.
error-csv-quota = Écrivez le quota avec son unité, comme « 2 Go », ou « illimité », ou laissez-le vide.
error-csv-extra-cells = Cette ligne a plus de cellules que la première. Mettez entre guillemets toute cellule contenant le séparateur.
error-csv-duplicate = La ligne { $line } a la même adresse. Retirez l’une des deux.
error-csv-bad-row = La ligne { $line } contient une erreur : rien n’a été créé. Consultez l’aperçu.

hold-help-login = Le compte a écrit à un nombre inhabituel de nouvelles adresses. Vérifiez les messages retenus, et demandez au titulaire, autrement que par courriel, si cet envoi est voulu.
hold-help-code = Votre compte a écrit à un nombre inhabituel de nouvelles adresses. Ne confirmez que si vous avez envoyé vous-même tous les messages retenus.
hold-help-other-administrator = Le compte a écrit à un nombre inhabituel de nouvelles adresses. Demandez à un autre administrateur du domaine, ou à un opérateur, de confirmer l’envoi. Un second facteur ou un administrateur récent ne suffit pas.
hold-help-operator = Seul un opérateur peut rétablir les envois.
hold-messages = Voir les messages retenus
hold-confirm = Confirmer l’envoi
hold-confirmed = L’envoi est confirmé, et le courrier retenu part.
error-no-mailing = Cet envoi n’attend plus de confirmation.
error-not-confirmable = Une confirmation ne suffit pas. Un opérateur doit rétablir les envois.
error-other-administrator-required = Vous ne pouvez pas confirmer cet envoi. Adressez-vous à un autre administrateur ou à un opérateur.
accounts-unmoved = Sur l’ancien serveur

team-kind = Type
team-kind-person = Personne
team-kind-team = Boîte d’équipe
team-kind-room = Salle
team-create-team = Nouvelle boîte d’équipe
team-create-room = Nouvelle salle
team-about-team = Une boîte d’équipe n’a pas de mot de passe. Ses membres la trouvent à côté de leur propre courrier.
team-about-room = Une salle n’a pas de mot de passe. Elle accepte une invitation lorsqu’elle est libre.
team-title = Type et membres
team-save = Appliquer
team-members = Membres
team-members-help-team = Ils lisent et classent son courrier, et écrivent depuis son adresse.
team-members-help-room = Facultatif. Ils voient et modifient son agenda. Les collègues peuvent la réserver sans être membres.
team-members-by-administrator = Seul un administrateur peut ajouter des membres.
team-person-help = Quand une personne s’en va, faites de son compte une boîte d’équipe pour que ses collègues reprennent son courrier.
team-disabled-help = Coupe l’accès des membres et suspend les transferts vers l’extérieur. Le courrier est toujours accepté.
team-no-members = Aucun membre
team-convert-title = Changer le type de { $name } ?
team-convert = Changer le type
team-convert-from-person = Son mot de passe, son second facteur, ses clés d’accès, ses mots de passe d’application et ses jetons sont supprimés, et ses sessions prennent fin. Les transferts vers l’extérieur sont suspendus. Les membres y ont accès aussitôt.
team-convert-to-person = Les membres perdent leur accès. Il faudra un mot de passe ou une invitation pour se connecter à ce compte.
team-no-login = Personne ne se connecte à ce compte. Ses membres utilisent leur propre connexion.
team-manage = Gérer les membres
error-team-no-login = Une boîte d’équipe ou une salle n’a pas de connexion. Ajoutez des membres, ou faites-en le compte d’une personne.
error-team-no-role = Une boîte d’équipe ou une salle ne peut être ni administrateur ni délégué. Confiez d’abord ce rôle à une personne.
error-not-a-team = Seule une boîte d’équipe ou une salle a des membres.
error-invalid-member = { $name } ne peut pas être membre. Choisissez le compte d’une personne du même client.
error-csv-kind = Écrivez « person », « team » ou « room », ou laissez la cellule vide.
