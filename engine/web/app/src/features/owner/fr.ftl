## Shared
own-switch-on = Activer
own-switch-off = Désactiver
own-switched-on = Activé : { $name }.
own-switched-off = Désactivé : { $name }.
own-forbidden = Seul votre administrateur peut modifier ce réglage.
own-irreversible = Cette action est irréversible.
own-restorable = Tant que le serveur conserve le courrier supprimé, son titulaire peut le récupérer ou l’effacer dans « Restaurer du courrier ».
own-delete-title = Supprimer { $name } ?
own-preview = Aperçu
own-every-message = Tous les messages
own-no-subject = (sans objet)
own-folder = Dossier
own-folder-inbox = Boîte de réception
own-folder-drafts = Brouillons
own-folder-sent = Envoyés
own-folder-archive = Archives
own-folder-junk = Indésirables
own-folder-trash = Corbeille
own-folder-snoozed = En attente
own-folder-templates = Modèles
own-folder-files = Pièces jointes des réponses automatiques

## Home
own-home-help = La boîte aux lettres en un coup d’œil, et ce que devient le courrier qu’elle reçoit.
own-no-mailbox = Ce compte sert à gérer le serveur et n’a pas de boîte aux lettres.
own-address-main = Adresse principale
own-services = Services
own-services-help = Un service désactivé conserve ses réglages.
own-service-mailbox = Boîte aux lettres
own-service-mailbox-help = Conserve le courrier ici. Sans elle, il est seulement transféré.
own-service-mailbox-link = Voir le stockage
own-service-forward = Transfert et copies
own-service-forward-link = Configurer le transfert
own-service-forward-off = Le service de transfert est désactivé : rien n’est transféré ni copié.
own-service-group = Groupe
own-service-group-link = Choisir les membres
own-service-auto_reply = Réponses automatiques
own-service-auto_reply-link = Rédiger une réponse
own-service-auto_reply-off = Le service de réponses automatiques est désactivé : aucune réponse n’est envoyée.
own-service-filter = Filtre antispam
own-service-filter-help = Écarte le courrier indésirable de la boîte de réception.
own-service-filter-link = Régler le filtre
own-service-antivirus = Analyse antivirus
own-service-antivirus-help = Recherche les virus dans les pièces jointes.
own-service-antivirus-link = Voir les réglages
own-mailbox-off = Désactiver la boîte aux lettres ?
own-mailbox-off-help = Le nouveau courrier sera seulement transmis à { $to }. Les applications de messagerie ne pourront plus ouvrir cette boîte.
own-mailbox-off-nowhere = Sans boîte aux lettres, le courrier n’aurait nulle part où aller. Transférez-le d’abord à une autre adresse.
own-mailbox-off-mail = La boîte contient { $count ->
    [one] { $count } message
   *[other] { $count } messages
} ({ $size })
own-mailbox-off-keep = Conserver le courrier
own-mailbox-off-keep-help = Il sera toujours là quand la boîte sera réactivée.
own-mailbox-off-delete = Supprimer le courrier
own-permissions = Ce que l’utilisateur peut faire
own-permissions-help = L’administrateur du domaine en décide.
own-may-password = Changer le mot de passe
own-may-forward = Transférer vers l’extérieur
own-may-services = Activer les services
own-may-filter = Régler le filtre antispam
own-up-to = Jusqu’à { $count }

## Forwarding
own-forwarding-help = Transmettez à d’autres adresses le courrier qui arrive ici.
own-forward = Transférer tout le courrier
own-forward-help = Pour lire votre courrier à une autre adresse.
own-forward-enabled = Transférer le nouveau courrier
own-forward-enabled-help = Quand le transfert est désactivé, les adresses sont conservées.
own-forward-to = Transférer à
own-forward-to-missing = Saisissez au moins une adresse, ou désactivez cette fonction.
own-forward-no-copy = Le nouveau courrier n’apparaîtra pas dans cette boîte. Vérifiez bien les adresses.
own-forward-inside-only = Votre administrateur n’autorise pas le transfert vers des adresses extérieures.
own-dead-destinations = Aucun courrier n’est transmis à { $names }. La destination est supprimée ou n’accepte pas de courrier. Retirez-la de vos transferts et de vos règles.
own-paused = Le transfert vers l’extérieur est en pause
own-paused-help = Le compte a été désactivé ou repris le { $date }. Ces destinations ne reçoivent pas le courrier, qui reste dans la boîte.
own-paused-ask = Retirez celles que vous ne reconnaissez pas et demandez à un administrateur de confirmer les autres.
own-paused-computed = Adresses calculées par un script Sieve
own-paused-confirm = Confirmer
own-paused-confirm-one = Confirmer { $address }
own-paused-confirm-all = Tout confirmer
own-paused-confirm-title = Transmettre de nouveau le courrier ?
own-paused-confirm-body = Le nouveau courrier de ce compte ira à : { $list }.
own-paused-confirmed = Le transfert a repris.
error-not-paused = Cette destination n’est plus en pause, ou ne peut être confirmée qu’avec toutes les autres.
own-forward-save = Enregistrer le transfert
own-list-help = Saisissez ou collez des adresses, séparées par des espaces ou des virgules.
own-keep-copy = Garder une copie dans cette boîte
own-keep-copy-help = Les copies occupent de l’espace. Quand la boîte est pleine, le courrier est toujours transféré, mais ses copies attendent un temps limité, puis sont abandonnées.
own-keep-copy-off = La boîte aux lettres est désactivée : elle ne garde rien.
own-copies = Copies (Cci)
own-copies-help = D’autres personnes reçoivent une copie de ce que reçoit une adresse. Les expéditeurs ne le voient pas, et le spam n’est jamais copié.
own-copies-to = Copier le courrier de { $address } à
own-copies-save = Enregistrer les copies
own-group-help = Pour une adresse partagée par une équipe : chaque membre reçoit tous les messages.
own-group-enabled = Transmettre le courrier aux membres
own-group-members = Membres
own-group-keep-copy = Garder aussi le courrier du groupe ici
own-group-save = Enregistrer le groupe

## Automatic replies
own-replies-help = Répondez automatiquement à vos correspondants. Les listes de diffusion, le spam et les messages automatiques ne reçoivent jamais de réponse.
own-vacation = Message d’absence
own-vacation-help = Prévenez vos correspondants de votre absence. Vous recevez toujours leur courrier.
own-vacation-enabled = Envoyer le message d’absence
own-vacation-example = Je serai de retour lundi et vous répondrai à ce moment-là.
own-reply-enabled = Envoyer cette réponse
own-reply-enabled-help = Quand l’envoi est désactivé, le texte est conservé.
own-reply-first = Premier jour
own-reply-first-help = Laissez vide pour commencer tout de suite.
own-reply-last = Dernier jour
own-reply-last-help = Jusqu’à minuit ({ $zone }). Laissez vide pour ne pas fixer de fin.
own-reply-past = Ce jour est passé. Choisissez-en un autre, ou videz le champ.
own-reply-subject-help = S’il est vide, la réponse reprend l’objet reçu, précédé de « Auto ».
own-reply-text = Message
own-reply-more = Plus d’options
own-reply-new = Nouvelle réponse
own-reply-name-help = Ce nom n’est visible que par vous.
own-reply-name-taken = Une autre réponse porte ce nom. Choisissez-en un autre.
own-reply-html = Le message est écrit en HTML
own-reply-files-none = Pour joindre un fichier, ajoutez-le d’abord sous Pièces jointes, sur cette page.
own-reply-words = Seulement si l’objet ou le texte contient
own-reply-words-help = Un mot ou une expression par ligne ; un seul suffit. Laissez vide pour répondre à tous les messages.
own-reply-to = Adresse de réponse
own-reply-to-help = L’adresse qui reçoit les réponses à ce message.
own-reply-forward = Pendant ce temps, transférer à
own-reply-forward-help = Cette adresse reçoit aussi le courrier tant que la réponse est active.
own-reply-limits = Limites par expéditeur
own-reply-limits-help = Elles évitent qu’une personne qui écrit souvent reçoive la réponse à chaque fois.
own-reply-per-day = Réponses par jour
own-reply-interval = Minutes entre deux réponses
own-reply-tracked = Expéditeurs à mémoriser
own-reply-preview = Ce que recevront vos correspondants
own-reply-preview-html = Voici le texte sans sa mise en forme. Les applications de messagerie affichent la version mise en forme.
own-reply-active = En cours
own-reply-planned = À partir du { $date }
own-reply-ended = Terminée
own-reply-answers = Répond à
own-others = Autres réponses
own-others-help = Chacune peut avoir ses dates, ses mots-clés et ses pièces jointes.
own-others-none = Aucune autre réponse
own-others-none-help = Ajoutez-en une, par exemple pour envoyer vos tarifs à qui les demande.
own-files = Pièces jointes
own-files-help = Fichiers que les réponses peuvent joindre, de 10 Mo au plus chacun. Un nouveau fichier remplace celui du même nom.
own-file-add = Ajouter un fichier
own-file-upload = Envoyer le fichier
own-file-in-use = { $count ->
    [one] { $count } réponse joint
   *[other] { $count } réponses joignent
} ce fichier.

## Rules
own-rules-help = Triez le courrier dès son arrivée, pour tous vos appareils à la fois.
own-rules-order = Les règles s’appliquent de haut en bas à chaque nouveau message, sauf au spam.
own-rules-none = Aucune règle pour l’instant
own-rules-none-help = Une règle peut ranger les lettres d’information dans un dossier, ou signaler le courrier d’un expéditeur important.
own-rule-new = Nouvelle règle
own-rule-edit = Modifier la règle
own-rule-example = Factures
own-rule-if = Si
own-rule-then = Alors
own-rule-up = Monter
own-rule-down = Descendre
own-rule-match = Conditions à remplir
own-rule-all = Toutes ces conditions sont remplies
own-rule-any = Au moins une de ces conditions est remplie
own-rule-no-conditions = Sans condition, la règle s’applique à tous les messages.
own-rule-run = Après l’enregistrement, proposer d’appliquer la règle au courrier existant
own-rule-gone = Cette règle a été modifiée ou supprimée ailleurs. Votre version sera enregistrée comme une nouvelle règle.
own-and = et
own-or = ou
own-condition-add = Ajouter une condition
own-condition-remove = Retirer la condition { $number }
own-condition-field = Condition { $number } : partie du message
own-condition-header = Condition { $number } : nom de l’en-tête
own-condition-comparison = Condition { $number } : comparaison
own-condition-value = Condition { $number } : valeur
own-field-sender = Expéditeur
own-field-recipient = Destinataire
own-field-subject = Objet
own-field-text = Texte
own-field-header = Autre en-tête
own-field-size = Taille
own-compare-contains = contient
own-compare-not-contains = ne contient pas
own-compare-is = est
own-compare-is-not = n’est pas
own-compare-starts-with = commence par
own-compare-ends-with = se termine par
own-compare-over = dépasse
own-compare-under = est inférieure à
own-action-place = Destination du message
own-action-stay = Laisser dans la boîte de réception
own-action-new = Déplacer vers un nouveau dossier…
own-action-new-name = Nom du nouveau dossier
own-action-discard = Supprimer définitivement
own-action-discard-help = Le courrier supprimé ainsi est perdu, et son expéditeur n’en sait rien. Il est plus sûr de le déplacer vers la corbeille.
own-action-read = Marquer comme lu
own-action-flag = Marquer pour suivi
own-action-labels = Ajouter des étiquettes
own-action-labels-help = Des mots simples, sans accents. Le webmail n’affiche que les étiquettes de ses réglages. Son étiquette « À faire » s’écrit a_faire.
own-action-forward = Transférer une copie à
own-action-stop = Ignorer les règles suivantes
own-action-stop-help = Sinon, une autre règle peut ranger une seconde copie dans un autre dossier.
own-does-move = Déplacer vers { $folder }
own-does-label = Étiqueter { $labels }
own-does-forward = Transférer à { $to }
own-run = Appliquer au courrier existant
own-run-title = Courrier existant qui correspond à « { $name } »
own-run-found = { $matched ->
    [one] { $matched } résultat
   *[other] { $matched } résultats
} sur { $examined ->
    [one] { $examined } message
   *[other] { $examined } messages
}.
own-run-more = Chercher dans { $count ->
    [one] { $count } message plus ancien
   *[other] { $count } messages plus anciens
}
own-run-skipped = Impossible d’examiner { $count ->
    [one] { $count } message
   *[other] { $count } messages
}.
own-preview-help = L’aperçu ne modifie rien.
own-apply = Appliquer la règle
own-apply-title = Appliquer la règle à tout le dossier { $folder } ?
own-apply-help = Les messages concernés sont déplacés et marqués, sans annulation possible. Rien n’est transféré, et le courrier que la règle supprime va dans la corbeille.
own-applying = Application en cours : { $count ->
    [one] { $count } message examiné
   *[other] { $count } messages examinés
}. Fermez cette fenêtre pour arrêter.
own-applied = La règle a été appliquée à { $count ->
    [one] { $count } message
   *[other] { $count } messages
}.
own-script = Script (avancé)
own-script-source = Script Sieve
own-script-help = Les règles sont enregistrées dans un script en langage Sieve. Si vous y ajoutez ce que la liste ne peut pas afficher, vous continuerez ici.
own-script-edit = Modifier le script
own-script-conflict = Voici le script actuellement enregistré. Enregistrer de nouveau le remplace par le vôtre.
own-script-previous = Script précédent
own-script-previous-help = Il n’est pas utilisé. Pour le rétablir, placez-le dans l’éditeur et enregistrez.
own-script-restore = Le placer dans l’éditeur
own-hand-written = Ces règles ont été écrites à la main
own-hand-written-help = La liste ne peut pas afficher le script et ne l’écrasera pas. Les logiciels de messagerie réécrivent le script en l’enregistrant.
own-start-over = Repartir d’une liste vide
own-start-over-help = Le script ne triera plus le courrier. Il est conservé comme script précédent, et vous pourrez le rétablir.
own-rules-unused = Ces règles sont désactivées et ne trient pas le courrier.
own-rules-displaced = Le script « { $name } » trie le courrier à la place de ces règles. Elles ne s’appliquent que s’il les inclut.
own-rules-use = Utiliser ces règles
own-scripts = Autres scripts
own-scripts-help = Les logiciels de messagerie peuvent enregistrer leurs propres scripts. Un seul script est utilisé à la fois.
own-scripts-state = État
own-scripts-active = Utilisé
own-scripts-inactive = Inutilisé
own-scripts-show = Afficher
own-scripts-delete = Supprimer le script « { $name } » ?
own-scripts-delete-help = Il est conservé comme script précédent jusqu’à la prochaine modification. Un script qui l’inclut peut cesser de fonctionner.

## Addresses
own-disposables = Adresses jetables
own-addresses-help = Les adresses qui appartiennent à ce compte.
own-disposables-help = Donnez à chaque boutique ou site sa propre adresse. Son courrier arrive dans cette boîte et, si elle attire du spam, vous la désactivez.
own-disposables-none = Aucune adresse jetable pour l’instant
own-disposables-none-help = Créez-en une la prochaine fois qu’un site vous demande votre adresse.
own-disposable-new = Nouvelle adresse
own-disposable-note = Note
own-disposable-note-help = Pour vous rappeler à qui vous donnez cette adresse.
own-disposable-name-help = Laissez vide pour obtenir une adresse aléatoire, impossible à deviner.
own-disposable-last-help = Après ce jour, le courrier est refusé. Laissez vide pour ne pas fixer de fin.
own-disposable-receives = Reçoit le courrier
own-disposable-switch = { $address } reçoit le courrier
own-disposable-expired = Expirée
own-disposable-created = { $address } est prête.
own-disposable-delete-help = Un administrateur pourrait alors donner l’adresse à quelqu’un d’autre. Si vous la désactivez, elle vous reste réservée.
own-no-end = Sans fin

## Storage
own-storage-help = Voyez ce qui prend de la place. Quand la boîte est pleine, le nouveau courrier est refusé.
own-storage-used = Espace utilisé
own-storage-link = Voir ce qui prend de la place
own-storage-unknown = Ces chiffres ne sont pas disponibles pour le moment.
own-storage-nearly-full = La boîte est presque pleine. Supprimez du courrier, ou demandez plus d’espace à votre administrateur.
own-storage-none = Aucun courrier pour l’instant
own-storage-none-help = Cette liste se remplira avec l’arrivée du courrier.
own-folders = Dossiers
own-messages = Messages
own-largest = Messages les plus volumineux
own-largest-help = Les supprimer dans votre application de messagerie libère le plus d’espace.
own-largest-incomplete = La boîte contient tant de messages que seule une partie a été examinée.
own-empty-trash = Vider la corbeille
own-empty-junk = Vider les indésirables
own-empty-help = Vous allez supprimer { $count ->
    [one] { $count } message
   *[other] { $count } messages
} et libérer { $size }.
own-emptied = { $count ->
    [one] { $count } message supprimé
   *[other] { $count } messages supprimés
}.

## Preferences
own-preferences-help = Ces choix suivent le compte sur tous les appareils.
own-name-help = Affiché sur ces pages, et comme expéditeur des réponses automatiques.
own-language-help = Pour ces pages, et pour les messages que le serveur vous écrit.
own-time-zone = Fuseau horaire
own-time-zone-help = Pour toutes les dates, y compris celles d’une absence.
own-automatic = Comme le navigateur

## Devices
own-devices-help = La plupart des applications de messagerie ne demandent que votre adresse et votre mot de passe. Cette page n’affiche aucun mot de passe : vous pouvez l’imprimer.
own-print = Imprimer
own-login = Vos informations
own-login-address = Adresse e-mail
own-login-username = Identifiant
own-login-username-value = Votre adresse complète, ou { $username }
own-login-password = Mot de passe
own-login-own-password = Celui de ces pages. Il sert aussi pour l’envoi.
own-login-app-password = Un mot de passe d’application. Il sert aussi pour l’envoi.
own-needs-app-password = Ce compte a un second facteur : chaque application a besoin d’un mot de passe d’application à la place du mot de passe habituel.
own-app-passwords = Mots de passe d’application
own-size-limit = Taille maximale
own-size-limit-value = { $size }. Les pièces jointes grossissent d’environ un tiers à l’envoi.
own-servers = Serveurs
own-servers-help = Si votre application le demande, choisissez IMAP : le courrier est alors le même sur tous les appareils. POP3 peut le retirer du serveur, si bien que les autres appareils et le webmail ne le voient plus.
own-server-use = Usage
own-server-host = Nom du serveur
own-server-port = Port
own-server-encryption = Chiffrement
own-protocol-imap = Réception (IMAP, recommandé)
own-protocol-pop3 = Réception (POP3)
own-protocol-smtp = Envoi (SMTP)
own-dav = Contacts et agendas
own-dav-help = Ajoutez un compte CardDAV ou CalDAV avec les mêmes identifiants. Sur Android, utilisez une application comme DAVx⁵.
own-dav-url = Adresse du serveur
own-apple-profile = Télécharger le profil Apple
own-app-apple = Apple Mail (iPhone, iPad, Mac)
own-app-apple-1 = Ouvrez cette page dans Safari sur l’appareil, puis téléchargez le profil.
own-app-apple-2 = Ouvrez les réglages de l’appareil et choisissez le profil téléchargé. Sur un Mac, ouvrez d’abord le fichier.
own-app-apple-3 = Choisissez Installer, puis saisissez le mot de passe. Le profil n’est pas signé, ce que l’appareil vous signale.
own-app-apple-manual-1 = Dans les réglages de Mail, ajoutez un compte de type Autre.
own-app-apple-manual-2 = Saisissez { $address } et le mot de passe.
own-app-apple-manual-3 = Saisissez les serveurs ci-dessus.
own-app-android = Android (application Gmail)
own-app-android-1 = Touchez votre photo, puis Ajouter un autre compte, puis Autre.
own-app-android-2 = Saisissez { $address }, choisissez Personnel (IMAP), puis saisissez le mot de passe.
own-app-android-3 = Saisissez le nom du serveur ci-dessus, pour le courrier entrant et sortant.
own-app-outlook = Outlook
own-app-outlook-1 = Choisissez Ajouter un compte, dans le menu Fichier ou dans les paramètres.
own-app-outlook-2 = Saisissez { $address }. Si Outlook demande un type de compte, choisissez IMAP.
own-app-outlook-3 = Saisissez le mot de passe et, si besoin, les serveurs ci-dessus.
own-app-thunderbird = Thunderbird
own-app-thunderbird-1 = Dans le menu, choisissez Nouveau compte, puis E-mail.
own-app-thunderbird-2 = Saisissez votre nom, { $address } et le mot de passe.
own-app-thunderbird-3 = Thunderbird trouve les serveurs. Gardez IMAP, puis terminez.

## Errors
error-nowhere-to-deliver = Le courrier n’aurait nulle part où aller. Gardez-le dans la boîte, ou transférez-le à une adresse qui existe.
error-rules-changed = Les règles ont été modifiées ailleurs entre-temps. Vérifiez-les, puis enregistrez de nouveau.
error-hand-written-script = Les règles sont maintenant un script écrit à la main, que la liste n’écrase pas.
error-unknown-script = Aucun script ne s’appelle « { $name } ».
error-script-exists = Un script nommé « { $name } » existe déjà.
error-script-active = Le script « { $name } » est utilisé. Désactivez-le d’abord.
error-invalid-script-name = Le nom d’un script doit tenir sur une ligne de 1 à 128 caractères.
error-script-limit = La limite de { $max } scripts est atteinte. Supprimez-en un d’abord.
error-script-quota = Les scripts ne peuvent pas dépasser { $max_kib } Kio au total. Supprimez-en un, ou raccourcissez-le.
error-reserved-name = Ce nom est réservé. Choisissez-en un autre.
error-invalid-disposable-name = Utilisez au plus 64 lettres sans accent, chiffres, points, tirets et tirets bas, sans point au début ni à la fin.
error-impersonal-name = Le nom doit commencer ou finir par le vôtre, comme { $example }. Vous pouvez aussi le laisser vide pour un nom aléatoire.
error-disposable-limit = { $max ->
    [0] Votre administrateur n’a pas autorisé les adresses jetables pour ce compte.
   *[other] La limite de { $max } adresses jetables est atteinte. Supprimez-en une, ou adressez-vous à votre administrateur.
}
error-invalid-expiry = Choisissez aujourd’hui ou un jour à venir.
error-invalid-period = Le dernier jour ne peut pas précéder le premier.
error-invalid-time-zone = Choisissez un fuseau horaire tel que Europe/Paris.
error-mailbox-enabled = Désactivez la boîte aux lettres avant de supprimer tout son courrier.
error-invalid-rule = { $kind ->
    [name] Donnez à la règle un nom d’une seule ligne.
    [value] Complétez chaque condition avec une ligne de texte ou une taille.
    [header] Un nom d’en-tête ne contient ni espace, ni accent, ni deux-points.
    [comparison] Cette comparaison n’est pas disponible pour cette partie du message.
    [mailbox] Un dossier ne peut pas porter ce nom. Choisissez-en un plus simple.
    [label] Une étiquette est un seul mot, sans accents, parenthèses ni guillemets.
    [forward] Saisissez au plus cinq adresses complètes.
    [actions] Choisissez au moins une action.
   *[size] Il y a trop de règles, de conditions ou d’étiquettes. Retirez-en.
}
error-invalid-sieve = Ligne { $line }, colonne { $column } : { $kind ->
    [size] le script est trop long ou trop imbriqué.
    [open] une chaîne ou un commentaire n’est pas fermé.
    [unknown] « { $token } » n’est ni une commande ni un test connu.
    [arguments] les arguments de « { $token } » sont incorrects, ou il manque un point-virgule après eux.
    [require] ajoutez « { $token } » à la commande require.
    [extension] l’extension « { $token } » n’est pas prise en charge.
    [value] « { $token } » n’est pas valide ici.
   *[syntax] la syntaxe est incorrecte.
} ({ $reason })
own-protocol-off = { $name } : un administrateur a désactivé cette fonction.
own-protocol-not-in-plan = { $name } : l’offre ne comprend pas cette fonction.
own-arriving-help = Le courrier envoyé à ces adresses arrive ici.
own-arriving-alias = Alias
own-arriving-group = Groupe
own-arriving-catch-all = Toute adresse inconnue
own-arriving-sends = Envoi possible
own-arriving-receives = Réception seule
own-arriving-domains = Les mêmes noms fonctionnent aussi sur { $domains }.
own-arriving-more = D’autres alias ou groupes peuvent mener ici.
own-now-forward-none = Aucun transfert
own-now-forward = Transféré à { $to }, sans garder de copie ici
own-now-forward-copy = Transféré à { $to }, en gardant une copie ici
own-now-redirects = Des règles ou des réponses automatiques peuvent transmettre du courrier à { $to }
own-now-copies = Des copies vont à { $to }
own-now-group-none = Ce compte n’est pas un groupe
own-now-group = { $count ->
    [one] Transmis à un membre
   *[other] Transmis à { $count } membres
}
own-now-reply-none = Aucune réponse automatique
own-now-reply = Réponse automatique active
own-now-away = Absence en cours
own-now-away-until = Absence jusqu’au { $date }
own-now-reply-from = Les réponses commencent le { $date }
own-now-service-off = Le service est désactivé.
error-member-destination = Seul un administrateur peut enregistrer des règles ou des réponses automatiques qui envoient le courrier de l’équipe ou ses réponses à une autre adresse.
