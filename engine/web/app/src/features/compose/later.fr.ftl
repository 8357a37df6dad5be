## The composer

compose-dock = Messages en cours de rédaction
compose-window = Rédiger un message
compose-new = Nouveau message
compose-from = De
compose-to = À
compose-cc = Cc
compose-bcc = Cci
compose-subject = Objet
compose-date = Date
compose-body = Texte du message
compose-members =
    { $count ->
        [one] { $count } adresse
       *[other] { $count } adresses
    }
compose-minimize = Réduire
compose-enlarge = Agrandir
compose-shrink = Rétablir la taille
compose-close = Enregistrer et fermer
compose-close-named = Enregistrer et fermer { $name }
compose-more = Autres options
compose-save = Enregistrer le brouillon
compose-kept = Le message est dans les brouillons.
compose-state-saving = Enregistrement…
compose-state-saved = Brouillon enregistré
compose-state-failed = Pas encore enregistré sur le serveur
compose-pop-out = Écrire dans une fenêtre
compose-is-leaving = Il est en cours d’envoi.
compose-receipt = Demander un accusé de lecture
compose-receipt-off = Ne pas demander d’accusé de lecture
compose-receipt-on = Un accusé de lecture est demandé
compose-conflict = Une autre fenêtre ou un autre appareil a utilisé ce brouillon.
compose-conflict-changed = Ce brouillon a aussi été modifié dans une autre fenêtre ou sur un autre appareil. Les deux versions sont conservées dans les brouillons.
compose-conflict-sent = Ce brouillon a déjà été envoyé depuis une autre fenêtre ou un autre appareil. Le modifier ici crée un nouveau brouillon.
compose-conflict-gone = Ce brouillon a été envoyé, remplacé ou supprimé ailleurs. Le modifier ici crée un nouveau brouillon.
compose-other-drafts =
    { $count ->
        [0] Cette boîte contient déjà un brouillon de réponse à cette conversation.
        [one] { $list } a déjà commencé une réponse à cette conversation.
       *[other] { $list } ont déjà commencé une réponse à cette conversation.
    }
compose-resend = L’envoyer comme un nouveau message ?
compose-discard = Supprimer le brouillon
compose-discard-title = Supprimer ce brouillon ?
compose-discard-body = Son texte et ses pièces jointes seront perdus.
compose-shared-full = La boîte partagée est pleine. Supprimez-y des messages et videz sa corbeille, puis réessayez.
compose-not-shared = Vous ne pouvez pas envoyer depuis cette boîte. Reprenez le texte comme nouveau message pour l’envoyer avec votre adresse.
compose-revoked = Vous ne pouvez plus écrire en tant que { $address }. Choisissez un autre expéditeur pour garder ce message.
compose-no-identity = Ce compte n’a aucune adresse d’expédition. Demandez-en une à votre administrateur.

## Quotes

compose-wrote = Le { $date } à { $time }, { $name } a écrit :
compose-someone = quelqu’un
compose-forwarded = Message transféré
compose-header-line = { $name } : { $value }

## Formatting

compose-format = Mise en forme
compose-bold = Gras
compose-italic = Italique
compose-underline = Souligné
compose-strike = Barré
compose-bullets = Liste à puces
compose-numbers = Liste numérotée
compose-quote = Citation
compose-link = Lien
compose-link-url = Adresse web ou électronique
compose-link-apply = Appliquer
compose-link-remove = Retirer le lien
compose-image = Insérer une image
compose-size = Taille du texte et titres
compose-size-small = Petit
compose-size-normal = Normal
compose-size-large = Grand
compose-size-huge = Très grand
compose-size-h1 = Titre
compose-size-h2 = Sous-titre
compose-align = Alignement
compose-align-left = Aligner à gauche
compose-align-center = Centrer
compose-align-right = Aligner à droite
compose-align-justify = Justifier
compose-table = Modifier le tableau
compose-table-insert = Insérer un tableau
compose-table-row-above = Ajouter une ligne au-dessus
compose-table-row-below = Ajouter une ligne en dessous
compose-table-column-before = Ajouter une colonne avant
compose-table-column-after = Ajouter une colonne après
compose-table-remove-row = Supprimer la ligne
compose-table-remove-column = Supprimer la colonne
compose-table-remove = Supprimer le tableau
compose-image-size = Taille de l’image
compose-image-small = Petite
compose-image-medium = Moyenne
compose-image-large = Grande
compose-image-original = D’origine
compose-clear = Effacer la mise en forme
compose-plain = Passer en texte brut
compose-rich = Passer en texte enrichi
compose-plain-title = Passer en texte brut ?
compose-plain-body = La mise en forme sera perdue, et les images du texte deviendront des pièces jointes.

## Attachments

compose-attach = Joindre des fichiers
compose-attachments = Pièces jointes
compose-drop = Déposez des fichiers pour les joindre
compose-uploading = Envoi de { $name }
compose-color = Couleur du texte
compose-color-none = Couleur par défaut
compose-images-lost =
    { $count ->
        [one] Une image n’a pas pu être collée avec le texte. Copiez-la seule, ou insérez-la depuis un fichier.
       *[other] { $count } images n’ont pas pu être collées avec le texte. Copiez-les une à une, ou insérez-les depuis des fichiers.
    }
compose-template-insert = Insérer un modèle
compose-no-templates = Aucun modèle pour l’instant
compose-template-save = Enregistrer comme modèle
compose-template-subject = Objet du modèle
compose-template-help = Le modèle est listé sous cet objet, et le donne à un message qui n’en a pas. Il remplace un modèle de même objet.
compose-template-saved = Enregistré dans le dossier Modèles
compose-unnamed = pièce jointe
compose-not-attached = non joint
compose-upload-failed = { $name } n’a pas pu être joint. { $reason }
compose-attachment-lost = { $name } n’est pas joint. Retirez-le, puis joignez-le de nouveau.
compose-file-too-large = { $name } n’a pas été joint, car les pièces jointes d’un message sont limitées à { $limit } au total.

## Sending

compose-send = Envoyer
compose-send-keys = Ctrl+Entrée envoie
compose-send-later = Envoyer plus tard
compose-at-morning = Demain matin
compose-at-afternoon = Demain après-midi
compose-at-monday = Lundi matin
compose-pick-time = Choisir le moment…
compose-time = Date et heure
compose-time-help = Le serveur conserve le message ; vous pouvez fermer le navigateur.
compose-time-range = Choisissez un moment dans les { $days } prochains jours.
compose-schedule = Programmer
compose-sending = Envoi en cours…
compose-seconds = { $count } s
compose-undo = Annuler l’envoi
compose-undo-keys = Ctrl+Z annule l’envoi
compose-sent = Le message a été envoyé.
compose-scheduled = Le message est programmé. Il attend dans les messages envoyés.
compose-not-undone = Le serveur n’a pas répondu, et le message risque donc de partir.
compose-no-subject = Envoyer sans objet ?
compose-no-subject-body = Un message sans objet passe facilement inaperçu.
compose-forgotten = Envoyer sans pièce jointe ?
compose-forgotten-body = Votre message parle d’une pièce jointe, mais aucun fichier n’est joint.
compose-send-anyway = Envoyer quand même
compose-no-recipients = Ajoutez au moins un destinataire.
compose-invalid-recipients =
    { $count ->
        [one] « { $list } » n’est pas une adresse. Écrivez-la sous la forme nom@example.org.
       *[other] Ce ne sont pas des adresses : { $list }. Écrivez-les sous la forme nom@example.org.
    }
compose-failed-save = Le brouillon n’a pas été enregistré
compose-failed-send = Le message n’a pas été envoyé
compose-failed-attach = Un fichier n’a pas été joint
compose-failed-discard = Le brouillon n’a pas été supprimé
compose-refused-recipients = Le serveur a refusé { $list }. Corrigez ou retirez l’adresse. ({ $reason })
compose-too-large = Le message est trop volumineux. Ce serveur accepte au plus { $limit }. Retirez une pièce jointe. ({ $reason })
compose-over-quota = Votre boîte est pleine. Supprimez des messages et videz la corbeille, ou annulez des envois programmés, puis réessayez.
compose-too-many-recipients = Un message peut avoir au plus { $max } destinataires. Retirez-en.
compose-forbidden-from = Vous ne pouvez pas écrire en tant que { $address }. Choisissez un autre expéditeur. ({ $reason })
compose-rate-limit = Vous avez atteint une limite d’envoi. Réessayez plus tard. ({ $reason })
compose-refused = Le serveur l’a refusé : { $reason }
compose-unconfirmed = Le serveur n’a pas confirmé l’envoi
compose-unconfirmed-body = Le message est peut-être parti. Vous pouvez réessayer sans risque : il ne sera pas envoyé deux fois.

## Settings

mail-settings-help = Sauf « Cet appareil », ces réglages sont conservés sur le serveur et valent dans tous les navigateurs.
mail-settings-rules = Règles
mail-settings-away = Absence
mail-settings-edit = Modifier { $name }
mail-settings-identities = Identités et signatures
mail-settings-identities-help = Une réponse part de l’adresse à laquelle le message est arrivé.
mail-settings-add-identity = Ajouter une identité
mail-settings-address-help = Une de vos adresses, un de vos alias, ou une adresse que vous avez le droit d’utiliser.
mail-settings-forbidden = Vous ne pouvez pas écrire avec cette adresse. Votre administrateur peut l’autoriser.
mail-settings-name = Votre nom
mail-settings-reply-to = Répondre à
mail-settings-reply-to-help = Les réponses arrivent ici plutôt qu’à l’adresse d’expédition.
mail-settings-bcc = Cci automatique
mail-settings-bcc-help = Ces adresses reçoivent une copie cachée de chaque message.
mail-settings-signature = Signature
mail-settings-image-only = Signature sans texte
mail-settings-image-refused = Choisissez une image PNG, JPEG, GIF ou WebP de { $limit } au plus.
mail-settings-image-subject = Image de la signature de { $address }
mail-settings-image-note = Si vous déplacez ou supprimez ce message, votre signature perd cette image.
mail-settings-domain-signature = La signature de votre domaine
mail-settings-domain-default = Tant que cette signature est vide, vos messages reçoivent celle de votre domaine.
mail-settings-domain-adds = Dans vos messages, cette signature fait partie de celle de votre domaine.
mail-settings-no-signature = Pas de signature
mail-settings-delete-identity = Supprimer l’identité { $address } ?
mail-settings-delete-identity-body = Son nom et sa signature seront perdus. L’adresse reçoit toujours le courrier.
mail-settings-reading = Lecture
mail-settings-layout = Volet de lecture
mail-settings-layout-right = À droite de la liste
mail-settings-layout-below = Sous la liste
mail-settings-layout-off = Désactivé
mail-settings-read = Marquer comme lu
mail-settings-read-after =
    { $count ->
        [0] Dès l’ouverture
        [one] Après { $count } seconde
       *[other] Après { $count } secondes
    }
mail-settings-read-never = Seulement à la main
mail-settings-conversations = Regrouper les messages en conversations
mail-settings-conversations-help = Une conversation couvre tous les dossiers et comprend vos réponses.
mail-settings-notifications = Notification des nouveaux messages
mail-settings-notifications-help = Affiche l’expéditeur et l’objet des messages qui arrivent dans la boîte de réception. Chaque navigateur demande votre autorisation.
mail-settings-notifications-on = Ce navigateur annonce les nouveaux messages même quand le webmail est fermé, jusqu’à la fin de votre session.
mail-settings-notifications-stay = Elle prend fin après un temps d’inactivité, sauf si vous choisissez « Rester connecté » à votre prochaine connexion.
mail-settings-notifications-starting = Configuration de ce navigateur en cours. En attendant, les nouveaux messages ne sont annoncés que si le webmail est ouvert.
mail-settings-notifications-failed = Les nouveaux messages ne sont annoncés que si le webmail est ouvert, car ce navigateur n’a pas pu être joint par son service push.
mail-settings-notifications-retry = Réessayer
mail-settings-notifications-unsupported = Ce navigateur n’annonce les nouveaux messages que si le webmail est ouvert.
mail-settings-notifications-missing = Ce navigateur n’affiche pas de notifications. Sur iPhone ou iPad, ajoutez d’abord le webmail à l’écran d’accueil.
mail-settings-notifications-default = Ce navigateur n’a pas encore votre autorisation.
mail-settings-notifications-allow = Les autoriser dans ce navigateur
mail-settings-notifications-denied = Ce navigateur les bloque. Autorisez les notifications dans ses réglages pour ce site.
mail-settings-trash = Vider la corbeille à la déconnexion
mail-settings-trash-help = Ses messages sont alors supprimés. Tant que le serveur conserve le courrier supprimé, il se trouve dans « Restaurer du courrier », dans votre compte.
mail-settings-writing = Rédaction
mail-settings-undo = Délai pour annuler un envoi
mail-settings-undo-help = Le serveur retient chaque message pendant ce délai.
mail-settings-undo-for =
    { $count ->
        [0] Aucun : envoyer aussitôt
        [one] { $count } seconde
       *[other] { $count } secondes
    }
mail-settings-format = Format des nouveaux messages
mail-settings-format-html = Texte enrichi
mail-settings-format-text = Texte brut
mail-settings-labels = Étiquettes
mail-settings-labels-help = Un message peut porter plusieurs étiquettes, dans n’importe quel dossier.
mail-settings-no-labels = Il n’y a pas encore d’étiquette. Ajoutez-en une pour marquer des messages.
mail-settings-add-label = Ajouter une étiquette
mail-settings-label-name = Nom
mail-settings-label-taken = Une autre étiquette porte ce nom.
mail-settings-label-deleted = L’étiquette { $name } a été supprimée.
mail-settings-color = Couleur
mail-settings-color-red = Rouge
mail-settings-color-orange = Orange
mail-settings-color-yellow = Jaune
mail-settings-color-green = Vert
mail-settings-color-teal = Turquoise
mail-settings-color-blue = Bleu
mail-settings-color-purple = Violet
mail-settings-color-pink = Rose
mail-settings-color-grey = Gris
mail-settings-remote = Images distantes
mail-settings-remote-help = Les images distantes indiquent à l’expéditeur quand vous lisez un message. Le serveur les récupère, si bien que votre adresse IP reste cachée.
mail-settings-remote-load = Charger les images distantes
mail-settings-remote-ask = Demander à chaque fois
mail-settings-remote-contacts = De mes contacts
mail-settings-remote-always = Toujours, sauf dans les indésirables
mail-settings-remote-never = Pour un spam ou un message dont l’expéditeur fait l’objet d’une alerte, la question est toujours posée.
mail-settings-senders = Elles se chargent aussi d’office pour ces expéditeurs :
mail-settings-no-senders = Vous pouvez aussi autoriser un expéditeur depuis un de ses messages.
mail-settings-sender-removed = Les images distantes de { $name } ne se chargent plus d’office.
mail-settings-teams = Boîtes d’équipe
mail-settings-team-title = Réglages de { $address }
mail-settings-team-help = Ces réglages valent pour tous les membres de l’équipe. Seul un administrateur peut faire transférer son courrier à une autre adresse.
