aliases-help = Un alias transmet le courrier à une ou plusieurs destinations. Il n’a pas besoin de boîte.
aliases-create = Nouvel alias
aliases-empty = Aucun alias pour l’instant
aliases-default = Par défaut
aliases-default-help = Chaque domaine doit avoir cette adresse. Vous pouvez changer ses destinations, mais pas la supprimer.
aliases-destinations = Destinations
aliases-destinations-help = Saisissez un nom ou une adresse, d’ici ou d’ailleurs, ou collez une liste.
aliases-dead = Injoignable : { $name }
aliases-more = et { $count } de plus
aliases-deliver-locally = Remettre aussi dans la boîte du même nom
aliases-deliver-locally-short = Boîte du même nom
aliases-everyone = Remettre à tout le domaine
aliases-everyone-short = Tout le domaine
aliases-bounce = Refuser tout le courrier
aliases-bounce-short = Refuse le courrier
aliases-catch-all = Adresse attrape-tout
aliases-catch-all-help = Un compte ou un alias peut recevoir le courrier de toutes les adresses qui n’existent pas.
aliases-catch-all-spam = Une adresse attrape-tout attire le spam
aliases-catch-all-spam-help = Les spammeurs devinent des adresses, et chaque essai aboutira. Un expéditeur qui se trompe d’adresse ne recevra aucune erreur.
aliases-catch-all-to = Remettre à
aliases-catch-all-to-help = L’adresse d’un compte ou d’un alias de ce domaine. Laissez vide pour refuser ce courrier.

route-title = Tester une adresse
route-help = Montre qui recevrait un message, et pourquoi. Rien n’est envoyé. Les filtres antispam et les règles ne sont pas appliqués.
route-run = Tester
route-truncated = Il y a trop d’étapes pour les afficher toutes.
route-verdict-accepted = Le courrier est accepté et parvient à { $count ->
    [one] { $count } destinataire
   *[other] { $count } destinataires
}.
route-verdict-unknown = Le courrier est refusé : personne ne le recevrait.
route-verdict-disabled = Le courrier est refusé : l’adresse est désactivée.
route-verdict-suspended = Le courrier est différé : le domaine est suspendu.
route-verdict-storage-full = Le courrier est différé : le stockage de l’offre est épuisé.
route-verdict-mailbox-full = Le courrier est différé : la boîte est pleine.
route-verdict-forwarding-limit = Le courrier est différé : la limite du courrier transféré est atteinte.
route-verdict-rejected = Le courrier est refusé par un alias.
route-verdict-loop = Le courrier est refusé : il ne ferait que tourner en boucle.
route-verdict-too-many = Le courrier est refusé : il y a trop de destinataires ou de niveaux.
route-verdict-preparing = Le domaine est en préparation : son courrier va au serveur de ses enregistrements MX.
route-verdict-unverified = Le courrier est différé : l’ancien serveur n’indique pas s’il connaît l’adresse.
route-outcome-old-server = Envoyé à l’ancien serveur
route-outcome-switching = Bascule en cours, le courrier attend
route-outcome-mailbox = Déposé dans la boîte
route-outcome-full = Boîte pleine, le courrier attend
route-outcome-outside = Envoyé à un autre serveur
route-outcome-passed = Le transmet
route-outcome-unknown = Adresse inconnue
route-outcome-disabled = Désactivée
route-outcome-suspended = Domaine suspendu
route-outcome-rejected = Refuse le courrier
route-outcome-loop = Boucle ignorée
route-outcome-duplicate = Déjà atteinte
route-outcome-hidden = Gérée par quelqu’un d’autre
route-reason-alias = Une destination de l’alias.
route-reason-same-name = La boîte qui porte le nom de l’alias.
route-reason-everyone = L’alias remet le courrier à tout le domaine.
route-reason-group = Un membre du groupe.
route-reason-forward = Le compte y transfère son courrier.
route-reason-bcc = Elle reçoit une copie cachée.
route-match-other-address = Une autre adresse de { $address }.
route-match-subaddress = Une sous-adresse de { $address }.
route-match-catch-all = Personne n’a cette adresse : l’adresse attrape-tout { $address } la reçoit.
route-sender = Expéditeur
route-sender-help = Facultatif. Montre si cet expéditeur peut écrire aux alias et aux groupes traversés.
route-verdict-restricted = Le courrier est refusé : cet expéditeur ne peut pas écrire à l’adresse.
route-outcome-restricted = Refuse cet expéditeur
route-outcome-paused = En pause jusqu’à confirmation
route-outcome-not-permitted = Transfert externe non autorisé
route-writers-domain = Seuls les comptes du domaine peuvent écrire ici.
route-writers-members = Seuls les membres peuvent écrire ici.
route-writers-listed = Seuls les expéditeurs autorisés peuvent écrire ici.
route-limited = Certains expéditeurs seraient refusés. Saisissez-en un pour le tester.

aliases-writers = Qui peut écrire
aliases-writers-anyone = Tout le monde
aliases-writers-domain = Le domaine seulement
aliases-writers-domain-help = Les comptes de ce domaine, une fois connectés. Tout autre courrier est refusé.
aliases-writers-members = Les membres seulement
aliases-writers-members-help = Ceux qui reçoivent son courrier. Un membre extérieur doit être authentifié par SPF ou DKIM.
aliases-writers-listed = Les expéditeurs autorisés seulement
aliases-writers-listed-help = Un expéditeur extérieur doit être authentifié par SPF ou DKIM.
aliases-allowed-senders = Expéditeurs autorisés
aliases-allowed-senders-help = Des adresses, ou des domaines entiers comme @example.org. Un alias ou un groupe désigne ses membres.
aliases-members-send-as = Les membres peuvent envoyer depuis cette adresse
aliases-members-send-as-help = Cela vaut pour les comptes qui reçoivent directement son courrier, tant qu’ils le reçoivent.
aliases-members-send-as-short = Envoi par les membres
aliases-no-replies = Les réponses des autres expéditeurs et les rapports de remise envoyés à cette adresse seront refusés.
aliases-group-policy = Expéditeurs du groupe
aliases-group-policy-save = Enregistrer les expéditeurs
aliases-import-help = Créez ou modifiez de nombreux alias d’un coup. Un aperçu s’affiche avant tout enregistrement.
aliases-import-rows-help = Choisissez un fichier, par exemple un export, ou collez des cellules d’un tableur. La première ligne nomme les colonnes : address et, au choix, destinations, writers, allowed_senders, members_send_as, deliver_locally, everyone et bounce.
aliases-import-due = { $count ->
    [0] Il n’y a rien à enregistrer
    [one] { $count } alias peut être enregistré
   *[other] { $count } alias peuvent être enregistrés
}
aliases-import-save = Enregistrer { $count } alias
aliases-import-saved = { $count ->
    [one] { $count } alias a été enregistré
   *[other] { $count } alias ont été enregistrés
}
aliases-show = Voir les alias
aliases-import-progress = Alias enregistrés
aliases-import-row-create = Nouveau
aliases-import-row-change = Modifie l’alias
aliases-import-row-keep = Inchangé
aliases-import-row-saved = Enregistré
error-csv-choice = Écrivez l’une de ces valeurs dans la colonne « { $column } » : { $choices }.
error-must-stay-open = Chaque domaine doit accepter le courrier de tous pour { $name }@.
error-shared-with-account = Un compte a aussi cette adresse : les membres ne peuvent donc pas l’utiliser pour envoyer.
error-grant-by-delegate = Seul un administrateur peut autoriser d’autres comptes à envoyer depuis cette adresse.
error-unknown-allowed-sender = « { $text } » n’est ni un compte ou un alias existant, ni une adresse extérieure, ni un domaine comme @example.org.
error-no-allowed-senders = Ajoutez au moins un expéditeur autorisé, ou laissez d’autres personnes écrire.
error-senders-not-listed = Les expéditeurs autorisés ne valent que si « writers » est « listed ».
