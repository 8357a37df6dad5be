## Messages
mail-message = Message

## The policy
filter-help-account = Choisissez le sort des indésirables, et les expéditeurs toujours ou jamais acceptés.
filter-help-domain = Ces réglages s’appliquent à tous les comptes du domaine qui n’ont pas choisi les leurs.
filter-help-cluster = Ce sont les valeurs par défaut de tous les domaines. Un domaine ou un compte peut les remplacer.
filter-frozen = Votre administrateur gère ces réglages. Vous pouvez les consulter, mais pas les modifier.
filter-tab-settings = Réglages
filter-tab-senders = Expéditeurs
filter-tab-decisions = Courrier déplacé
filter-tab-networks = Réseaux
filter-tab-files = Pièces jointes
filter-tab-checks = Contrôles
filter-tab-explain = Analyser un message
filter-protection = Protection
filter-service = Filtrer les indésirables
filter-service-help = Sinon, les indésirables arrivent dans la boîte de réception comme le reste du courrier.
filter-antivirus = Rechercher les virus
filter-antivirus-help = Les messages infectés vont en quarantaine. Tant que les indésirables sont filtrés, le contrôle « Virus » s’applique aussi.
filter-learning = Apprentissage du filtre
filter-learning-account = Le filtre apprend des messages que vous placez dans les indésirables ou que vous en retirez.
filter-learning-cluster = Le contrôle statistique apprend du courrier de tous les utilisateurs. Il se teste sur des expéditeurs qu’il écarte de son apprentissage.
filter-classifier-state = État
filter-classifier-ready = Prêt
filter-classifier-plain = Prêt pour le texte brut seulement
filter-classifier-learning = En apprentissage, il ne peut pas décider seul
filter-classifier-spam = Spams appris
filter-classifier-ham = Messages légitimes appris
filter-classifier-false = Messages légitimes pris pour du spam
filter-classifier-caught = Spams reconnus
filter-classifier-abstained = Laissés aux autres contrôles
filter-classifier-share = { $count } sur { $total } ({ $percent })
filter-classifier-untested = Pas encore mesuré, faute d’expéditeurs
filter-reset = Réinitialiser l’apprentissage
filter-reset-title = Oublier ce qui a été appris ?
filter-reset-account = Tous les signalements de ce compte, et leur effet sur les expéditeurs, seront définitivement oubliés. Les listes et les réglages sont conservés.
filter-reset-cluster = L’apprentissage commun sera définitivement supprimé. Le contrôle statistique s’arrêtera jusqu’à ce que les utilisateurs aient signalé assez de messages.
filter-reset-done = Le filtre recommence son apprentissage.
filter-handling = Traitement des indésirables
filter-mode = Action sur les indésirables
filter-mode-junk = Classer en indésirables
filter-mode-quarantine = Mettre en quarantaine
filter-mode-tag = Marquer et distribuer
filter-mode-delete = Supprimer
filter-mode-junk-help = Les messages vont dans le dossier Indésirables, visible dans tout logiciel de messagerie.
filter-mode-quarantine-help = Les messages restent hors de la boîte. La page Quarantaine permet de les lire et de les libérer.
filter-mode-tag-help = Les messages arrivent dans la boîte de réception, avec une marque dans l’objet et un avertissement.
filter-mode-delete-help = Les messages sont supprimés dès leur arrivée. Un message mal jugé par le filtre est perdu.
filter-delete-title = Supprimer les indésirables sans les voir ?
filter-delete-body = Aucun filtre n’est parfait. Un message légitime pris pour un indésirable sera définitivement perdu, sans que son expéditeur le sache.
filter-delete-action = Supprimer les indésirables
filter-threshold = Seuil
filter-threshold-help = Un message est indésirable à partir de ce score. Plus le nombre est bas, plus le filtre est strict.
filter-level = Niveau statistique
filter-level-help = Le poids donné à la ressemblance avec les indésirables déjà signalés.
filter-junk-days = Jours dans les indésirables
filter-junk-days-help = Au-delà, les messages du dossier sont supprimés. 0 les conserve. Une règle de conservation d’un administrateur peut primer sur ce réglage.
filter-if-empty = Si le champ est vide : { $value }.
filter-whole-number = Saisissez un nombre entier.
filter-rejecting = Refus du spam
filter-rejecting-help = Un message refusé n’est pas conservé, et le serveur d’envoi en est informé. Si un autre destinataire l’accepte, il est traité comme tout autre spam. Le courrier pour postmaster et abuse n’est jamais refusé.
filter-reject-dmarc = Refuser les messages usurpés
filter-reject-dmarc-help = Concerne les messages qui échouent à DMARC si leur domaine demande le refus. Certaines listes de diffusion provoquent de tels échecs.
filter-reject-score = Score de refus
filter-reject-score-help = Le spam qui atteint ce score est refusé. 15 est un choix prudent, et 0 ne refuse rien.
filter-tab-sources = Sources
filter-sources-help = Chaque nœud télécharge les mises à jour signées (filter.update_url) et les flux (filter.feeds), et interroge lui-même les listes de blocage.
filter-sources-node = Nœud
filter-sources-update = Mise à jour en vigueur
filter-sources-checked = Dernière vérification
filter-sources-refusing = Listes qui refusent les requêtes
filter-sources-overridden = Le fichier de filter.rules remplace ses règles de score.
filter-sources-failed = La mise à jour a échoué sur le nœud { $node }, qui garde ses règles précédentes
filter-sources-refused = Une liste de blocage a refusé des requêtes au cours de la dernière heure, et davantage de spam passe. Utilisez votre propre résolveur DNS ou abonnez-vous à la liste.
filter-sources-feeds = Flux d’autres sites
filter-sources-feed = Flux
filter-sources-checksums = Empreintes en vigueur
filter-sources-issued = Émission
filter-sources-feed-failed = Le nœud { $node } n’a pas pu renouveler le flux { $url }
filter-sources-feed-key = Ce site publie un flux. Les abonnés ont besoin de sa clé publique :
filter-sources-unreachable = Le nœud { $node } n’a pas répondu.
filter-marking = Marquage
filter-marking-help = Ceci s’applique partout où l’action est « Marquer et distribuer ».
filter-tag = Marque dans l’objet
filter-tag-text = Texte de la marque
filter-warning = Avertissement en tête du message
filter-warning-text = Texte de l’avertissement
filter-own-text = Texte personnalisé
filter-standard-text = Le texte ci-dessous
filter-known-senders = Expéditeurs connus
filter-challenge-unavailable = Aucun avis n’est envoyé tant que l’opérateur n’a pas configuré la page de libération.
filter-allow-on-release = Autoriser l’expéditeur après libération
filter-allow-on-release-help = L’expéditeur qui réussit la vérification rejoint les expéditeurs autorisés du destinataire.
filter-digest = Résumé quotidien de la quarantaine
filter-digest-help = Un message par jour énumère les nouveautés de la quarantaine. Sans nouveauté, rien n’est envoyé.
filter-mailbox = Boîtes pleines
filter-quota-warning = Alerte de quota
filter-quota-warning-help = Le titulaire reçoit un message quand sa boîte atteint ce taux. 0 n’en envoie aucun.
error-filter-text-too-long = Ce texte est trop long. Limitez-le à { $max } caractères ; les lettres accentuées comptent double.
error-invalid-list-entry = « { $entry } » n’est ni une adresse, ni un domaine, ni un motif, ni un réseau.
error-no-listable-sender = Ce message n’a pas d’adresse d’expéditeur que l’on puisse inscrire sur une liste.

## The lists
filter-allow = Autoriser
filter-block = Bloquer
filter-allow-title = Ajouter aux autorisations
filter-block-title = Ajouter aux blocages
filter-allowed = Autorisé
filter-blocked = Bloqué
filter-ignored = Autorisé, mais ignoré
filter-effect = Effet
filter-set-by = Origine
filter-source-own = Cette liste
filter-read-only = Lecture seule
filter-entry-inherited = Cette entrée est héritée et ne peut pas être retirée ici.
filter-entry-removed = { $entry } a été retiré.
filter-entries-senders = Expéditeurs
filter-entries-senders-help = Des adresses ou des domaines. * remplace n’importe quel texte.
filter-entries-networks = Réseaux
filter-entries-networks-help = Des adresses IPv4 ou IPv6, avec ou sans longueur de préfixe.
filter-entries-files = Empreintes SHA-256
filter-entries-files-help = Chacune compte 64 chiffres hexadécimaux.
filter-bad-senders = « { $entry } » n’est pas un expéditeur. Saisissez une adresse comme anne@example.org, ou un domaine.
filter-bad-networks = « { $entry } » n’est pas un réseau. Saisissez par exemple 192.0.2.0/24.
filter-bad-files = « { $entry } » ne compte pas 64 chiffres hexadécimaux.
filter-hash-file = Ou choisissez le fichier
filter-hash-file-help = Votre navigateur calcule son empreinte. Le fichier n’est pas envoyé.
filter-list-account-help = Le courrier d’un expéditeur autorisé n’est pas indésirable, sauf s’il est falsifié. Celui d’un expéditeur que vous bloquez est traité comme indésirable.
filter-list-senders-help = Le courrier d’un expéditeur autorisé n’est pas indésirable, sauf s’il est falsifié. Celui d’un expéditeur bloqué est refusé. Il est plutôt traité comme indésirable s’il passe par le réseau de l’hébergeur, ou si seul l’expéditeur affiché est bloqué. La liste propre à un compte prime.
filter-list-networks-help = Le courrier d’un réseau autorisé n’est jamais indésirable. Les serveurs d’un réseau bloqué sont refusés.
filter-list-files-help = Un message contenant une pièce jointe bloquée est mis en quarantaine comme un virus.
filter-list-empty = La liste est vide
filter-list-senders-empty = Autorisez un expéditeur pris à tort pour un indésirable, ou bloquez celui qui passe toujours.
filter-list-networks-empty = Autorisez le réseau d’une application de confiance, ou bloquez celui qui envoie du spam.
filter-list-files-empty = Bloquez un fichier dangereux que l’antivirus ne connaît pas encore.
filter-tab-warnings = Alertes de fraude
filter-no-warning = Expéditeurs sans alerte
filter-no-warning-help = Les nouveaux messages de ces adresses ou domaines ne déclenchent pas d’alerte sur le nom utilisé, à condition que l’expéditeur soit vérifié. Ils passent toujours par le filtre antispam. Les expéditeurs inscrits à un niveau supérieur ne déclenchent pas d’alerte non plus.
filter-ignore = Ignorer les autorisations héritées
filter-ignore-help = Les expéditeurs autorisés à un niveau supérieur sont alors filtrés comme les autres. Les blocages hérités restent en vigueur.

## The checks
filter-checks-help = Les contrôles s’exécutent dans cet ordre. La plupart ajoutent au score, certains décident seuls. Toute modification s’applique aussitôt.
filter-check = Contrôle
filter-check-unavailable = Non configuré sur ce serveur
filter-check-mandatory = Toujours actif
filter-score = Score
filter-score-of = Son score est de { $score }, pour un seuil de { $threshold }.
filter-effect-neutral = Sans effet
filter-effect-allow = Légitime
filter-effect-deny = Indésirable
filter-effect-virus = Virus
filter-effect-failed = Sans résultat
filter-verdict-ham = Le filtre accepte ce message.
filter-verdict-spam = Le filtre juge ce message indésirable.
filter-verdict-virus = Le filtre a trouvé un virus ou une pièce jointe bloquée.
filter-explain = Analyser
filter-explain-help = Voyez comment le filtre juge un message. Il n’est ni distribué ni conservé, et les contrôles qui portent sur le serveur d’envoi sont omis.
filter-explain-file = Fichier du message
filter-explain-file-help = Un fichier .eml, tel qu’un logiciel de messagerie l’enregistre. Son premier mégaoctet est examiné.
filter-explain-domain-help = Applique les réglages de ce domaine. Si le champ est vide, ceux du serveur s’appliquent.
check-greylist = Liste grise
check-greylist-help = Demande à un expéditeur inconnu et non vérifié de réessayer un peu plus tard.
check-allowlist = Expéditeurs autorisés
check-allowlist-help = Accepte le courrier des expéditeurs autorisés, quel que soit son score.
check-denylist = Expéditeurs bloqués
check-denylist-help = Refuse le courrier des expéditeurs bloqués, ou le traite comme indésirable.
check-auto-allowlist = Favoriser les expéditeurs connus
check-auto-allowlist-help = Abaisse le score du courrier authentifié des expéditeurs auxquels le destinataire a écrit, ou dont il lit et conserve le courrier.
check-sender-decision = Suivre les déplacements vers et depuis les indésirables
check-sender-decision-help = Range le courrier d’un expéditeur vérifié là où le destinataire a déplacé son dernier message.
check-flood = Vagues de nouveaux expéditeurs
check-flood-help = Range le courrier des nouveaux expéditeurs dans les indésirables tant que plus de 30 d’entre eux écrivent en dix minutes.
check-forged = Expéditeur usurpé
check-forged-help = Détecte le courrier non vérifié envoyé au nom d’un domaine dont le courrier est toujours vérifié.
check-complaint = Plainte sur notre courrier
check-backscatter = Retours de courrier usurpé
check-backscatter-help = Traite comme indésirable un avis de non-remise ou une réponse automatique dont le message n’a pas été envoyé d’ici. Désactivez ce contrôle si vous envoyez aussi par d’autres serveurs.
check-milter = Filtre externe
check-antivirus = Virus
check-antivirus-help = Met en quarantaine un message que l’antivirus juge infecté.
check-attachment-hash = Pièces jointes bloquées
check-attachment-hash-help = Met en quarantaine un message contenant un fichier bloqué par l’opérateur.
check-spamtrap = Adresses pièges
check-spamtrap-help = Écarte pendant un jour un serveur qui a écrit à une adresse cachée.
check-spf-dkim = Vérification de l’expéditeur
check-spf-dkim-help = Vérifie par SPF et DKIM que le message vient bien du domaine de l’expéditeur.
check-dmarc = Expéditeur falsifié
check-dmarc-help = Applique la politique DMARC d’un domaine au courrier qu’il n’a pas authentifié.
check-reputation = Réputation
check-reputation-help = Tient compte de l’ancienneté du courrier légitime de l’expéditeur et des plaintes des utilisateurs contre lui.
check-reported-hash = Contenu signalé
check-reported-hash-help = Reconnaît les textes, pièces jointes, liens et expéditeurs signalés au cours des 30 derniers jours.
check-feeds = Flux d’autres sites
check-feeds-help = Reconnaît un texte que les utilisateurs d’un autre site ont signalé.
check-bulk = Envoi en masse
check-bulk-help = Repère un message presque identique reçu par de nombreux destinataires.
check-bulk-strict = Envoi en masse non vérifié
check-bulk-strict-help = Traite comme indésirable l’envoi en masse d’un expéditeur non vérifié.
check-bayes = Analyse statistique
check-bayes-help = Compare les mots employés à ceux des messages signalés par les utilisateurs.
check-dnsbl = Serveur répertorié
check-dnsbl-help = Cherche le serveur d’envoi dans les listes publiques de sources de spam.
check-uribl = Liens répertoriés
check-uribl-help = Cherche les sites cités dans les listes publiques de sites de spam.
check-rdns = Serveur sans nom
check-rdns-help = Repère un serveur d’envoi sans nom DNS inverse valide.
check-helo = Présentation du serveur
check-helo-help = Repère un serveur qui se présente sous un nom faux ou invalide.
check-sender-mx = Expéditeur injoignable
check-sender-mx-help = Repère un expéditeur dont le domaine n’accepte aucun courrier.
check-rules = Mots et motifs
check-rules-help = Cherche les tournures et les ruses typiques du spam.
check-phishing = Hameçonnage
check-phishing-help = Cherche les usurpations d’identité, les liens trompeurs, les pièces jointes dangereuses et les escroqueries.
check-ocr = Texte dans les images
check-ocr-help = Lit l’image d’un message qui contient peu de texte.
check-cyrillic = Écriture cyrillique
check-cyrillic-help = Traite comme indésirable le courrier écrit en cyrillique.
check-east-asian = Écritures d’Asie de l’Est
check-east-asian-help = Traite comme indésirable le courrier écrit en chinois, en japonais ou en coréen.
check-envelope-sender = Expéditeur suspect
check-envelope-sender-help = Repère un message sans expéditeur, ou qui prétend venir de son destinataire.
check-malformed = Message mal formé
check-malformed-help = Repère un message vide ou des en-têtes invalides.
check-truncated = Contenu non lu
check-truncated-help = Signale qu’une partie n’a pas pu être examinée, sans ajouter au score.
check-challenge = Avis à l’expéditeur
check-challenge-help = Invite un expéditeur vérifié à libérer son message en prouvant qu’il est humain.

## The quarantine
quarantine-help-account = Le filtre a retenu ces messages. Ouvrez-en un pour le lire sans risque, et libérez-le s’il est légitime.
quarantine-help-domain = Les messages que le filtre a retenus pour les comptes de ce domaine. Un message libéré rejoint la boîte de son destinataire.
quarantine-messages = Messages
quarantine-by-address = Par adresse
quarantine-newest = Plus récent
quarantine-search = Adresse ou objet
quarantine-reason = Motif
quarantine-days-left = Jours restants
quarantine-empty = La quarantaine est vide
quarantine-empty-help = S’il manque un message, regardez dans le dossier Indésirables ou cherchez-le dans le journal.
quarantine-reason-spam = Indésirable
quarantine-reason-virus = Virus
quarantine-reason-denylist = Expéditeur bloqué
quarantine-reason-clawback = Envoi en masse
quarantine-reason-spam-help = Ce message ressemble à un indésirable.
quarantine-reason-virus-help = Ce message contient un virus ou un fichier bloqué. Si vous l’attendiez, demandez-en une copie saine à l’expéditeur.
quarantine-reason-denylist-help = L’expéditeur figure sur une liste de blocage.
quarantine-reason-clawback-help = Ce message a été retiré avant lecture, d’autres exemplaires ayant révélé un indésirable.
quarantine-expires = Il sera supprimé dans { $count ->
    [one] { $count } jour
   *[other] { $count } jours
}.
quarantine-preview = Message en quarantaine
quarantine-attachments = Pièces jointes
quarantine-links = Les liens mènent à
quarantine-no-text = Ce message ne contient aucun texte lisible.
quarantine-truncated = Seul le début du texte est affiché.
quarantine-text-only = Seul le texte est affiché. Aucune image n’est chargée : l’expéditeur ne peut pas savoir que vous l’avez lu.
quarantine-release = Libérer
quarantine-allow = Libérer et autoriser
quarantine-block = Bloquer l’expéditeur
quarantine-delete = Supprimer
quarantine-release-done = Le message est dans la boîte de réception.
quarantine-allow-done = Le message est dans la boîte de réception et { $sender } est autorisé.
quarantine-block-done = { $sender } est bloqué.
quarantine-delete-done = Le message a été supprimé.
quarantine-virus-title = Libérer un virus ?
quarantine-virus-body = Le filtre a trouvé un virus ou un fichier bloqué. L’ouvrir peut endommager l’ordinateur du destinataire.
quarantine-block-title = { $count ->
    [one] Bloquer cet expéditeur ?
   *[other] Bloquer ces expéditeurs ?
}
quarantine-block-body = Le courrier de { $senders } sera traité comme indésirable pour ce destinataire, jusqu’au retrait de l’entrée sur la page Indésirables du compte.
quarantine-delete-title = { $count ->
    [one] Supprimer ce message ?
   *[other] Supprimer { $count } messages ?
}
quarantine-delete-body = { $count ->
    [one] « { $subject } » sera définitivement perdu.
   *[other] Les messages sélectionnés seront définitivement perdus.
}

## The message log
log-help-account = Tous vos messages récents, reçus ou envoyés, même retardés ou refusés. Ouvrez-en un pour savoir ce qu’il est devenu.
log-help-domain = Le courrier reçu et envoyé par ce domaine, avec le résultat pour chaque destinataire. Le contenu n’est jamais affiché.
log-help-cluster = Le courrier de tous les domaines, avec le résultat pour chaque destinataire. Le contenu n’est jamais affiché.
log-search = Adresse, objet ou identifiant
log-direction = Sens
log-direction-in = Entrant
log-direction-out = Sortant
log-outcome = Résultat
log-since = Du
log-until = Au
log-more = et { $count ->
    [one] { $count } autre
   *[other] { $count } autres
}
log-partial = Une partie du cluster ne répond pas : il peut manquer des messages ici.
log-empty = Aucun message pour l’instant
log-empty-help = Les messages apparaissent ici dès qu’ils sont reçus, refusés ou envoyés.
log-missing = Absent de la liste ?
log-missing-help = Cherchez par l’adresse de l’expéditeur, car un message refusé n’a souvent pas d’objet. Si un message récent reste introuvable, il ne nous est sans doute pas parvenu : demandez à l’expéditeur de vérifier votre adresse et de chercher un avis d’échec.
log-detail = Le parcours de ce message
log-gone = Ce message n’est plus dans le journal
log-no-content = (arrêté avant l’envoi de son objet)
log-no-sender = Message automatique
log-client = Ordinateur d’envoi
log-submitter = Envoyé par le compte
log-id = Référence pour l’assistance
log-copy-to = Copie à { $address }
log-attempt = Tentative { $attempt }
log-reply-remote = { $host } a répondu :
log-reply-own = Notre serveur a répondu :
log-next-attempt = Prochaine tentative : { $time }
log-decided-by = Le contrôle « { $check } » a décidé.
log-checks-for = Contrôles pour { $address }
log-open-quarantine = Ouvrir la quarantaine
log-open-lists = Voir les expéditeurs bloqués
log-status-delivered = Distribué
log-status-junk = Indésirable
log-status-quarantined = En quarantaine
log-status-released = Libéré
log-status-discarded = Supprimé
log-status-forwarded = Transféré
log-status-queued = En attente
log-status-held = Retenu
log-status-deferred = Retardé
log-status-sent = Envoyé
log-status-bounced = Non distribuable
log-status-complained = Signalé comme spam
log-status-cancelled = Annulé
log-status-rejected = Refusé
log-status-greylisted = En liste grise
log-status-notified = Expéditeur averti
log-plain-delivered = Le message a été déposé dans la boîte. S’il n’est pas dans la boîte de réception, une règle ou un logiciel a pu le déplacer.
log-plain-junk = Le message a été écarté comme indésirable. Regardez dans le dossier Indésirables, ou sinon dans la quarantaine.
log-plain-quarantined = Le message a été mis en quarantaine. Il peut y être libéré tant qu’il n’a pas expiré ni été supprimé.
log-plain-released = Le message a été libéré de la quarantaine vers la boîte de réception.
log-plain-discarded = Une règle ou le réglage antispam du compte a supprimé le message à son arrivée. Seul l’expéditeur peut le renvoyer.
log-plain-forwarded = Le message a été transmis aux adresses ci-dessous.
log-plain-queued = Le message attend son envoi. Il n’y a rien à faire.
log-plain-held = Le message est retenu, et ne partira que s’il est libéré.
log-plain-deferred = Notre serveur n’a pas pu accepter le message à ce moment-là. Le serveur de l’expéditeur réessaie normalement de lui-même.
log-plain-retried = Le serveur du destinataire n’a pas encore accepté le message. Nous continuons d’essayer : inutile de le renvoyer.
log-plain-sent = Le serveur du destinataire a accepté le message. Si le destinataire ne le trouve pas, il est peut-être dans ses indésirables.
log-plain-bounced = Le message n’a pas pu être distribué et nous avons cessé d’essayer.
log-plain-complained = Le message a été distribué et son destinataire l’a signalé comme spam.
log-plain-cancelled = L’opérateur a retiré le message avant son envoi.
log-plain-rejected = Notre serveur a refusé le message et n’en a gardé aucune copie. L’expéditeur devra le renvoyer une fois la cause levée.
log-plain-greylisted = L’expéditeur étant inconnu, son serveur a été prié de réessayer. Un message légitime arrive en général dans l’heure, sur une nouvelle ligne de cette liste.
log-plain-notified = L’expéditeur a reçu un avis de distribution.
log-cause-denylist = L’expéditeur figure sur une liste de blocage.
log-cause-recipient = L’adresse n’existe pas ou est désactivée. Vérifiez son orthographe.
log-cause-quota = La boîte du destinataire est pleine.
log-cause-size = Le message est trop volumineux.
log-cause-policy = Une règle du serveur destinataire s’y oppose.
log-cause-reputation = Le serveur destinataire se méfie du nôtre. Veuillez prévenir l’assistance.
log-cause-authentication = Le serveur destinataire n’a pas pu vérifier l’expéditeur. Les enregistrements DNS du domaine sont peut-être erronés.
log-cause-tls = Aucune connexion sécurisée n’a pu être établie avec le serveur destinataire.
log-cause-connection = Le serveur destinataire est injoignable.

## Statistics
statistics-help-address = Le courrier et le stockage de ce domaine, par jour (UTC). Choisissez une adresse pour ne voir que ses chiffres.
statistics-help-domain = Le courrier et le stockage de tous les domaines, par jour (UTC). Choisissez un domaine pour voir ses adresses.
statistics-period = Période
statistics-days = { $count } derniers jours
statistics-received = Reçus
statistics-sent = Envoyés
statistics-spam = Indésirables
statistics-rejected = Refusés
statistics-storage = Stockage
statistics-storage-now = Stockage : { $size } aujourd’hui
statistics-messages = Messages par jour
statistics-spam-share = { $share } du courrier reçu
statistics-rejected-hint = Refusés à l’arrivée
statistics-by-address = Chiffres par adresse
statistics-by-domain = Chiffres par domaine
statistics-only = Les totaux et les graphiques ne portent que sur { $address }.
statistics-unknown = Adresses inexistantes
statistics-other = Autres ou supprimés
statistics-empty = Aucun message sur cette période
statistics-empty-help = Choisissez une période plus longue.

## Inheritance
filter-inherited = { $source ->
    [domain] { $value } (selon le domaine)
    [cluster] { $value } (selon le serveur)
   *[default] { $value } (par défaut)
}
filter-source = { $source ->
    [domain] Le domaine
   *[cluster] Le serveur
}
filter-level-value = { $level ->
    [1] 1, le plus strict
    [4] 4, équilibré
    [7] 7, le plus tolérant
   *[other] { $level }
}
filter-none = Le filtre antispam est désactivé sur ce serveur.
filter-antivirus-none = Aucun antivirus n’est configuré sur ce serveur : le courrier n’est pas analysé.
filter-antivirus-unchecked = Le courrier n’est pas analysé, car le contrôle « Virus » est désactivé dans les réglages du filtre.
filter-antivirus-anyway = Le courrier reste analysé tant que les indésirables sont filtrés.

filter-decisions-help = Quand un message est placé dans les indésirables ou en est retiré, le courrier suivant de son expéditeur va au même endroit. Cela ne vaut que pour le courrier dont l’expéditeur est prouvé. Les listes de l’onglet « Expéditeurs » passent avant, et les virus et les liens dangereux restent arrêtés.
filter-decisions-empty = Aucun expéditeur n’a été déplacé
filter-decisions-empty-help = Un expéditeur apparaît ici quand son courrier est placé dans les indésirables ou en est retiré.
filter-decision-sender = Expéditeur
filter-decision-folder = Destination
filter-decision-time = Déplacé
filter-decision-junk = Indésirables
filter-decision-inbox = Boîte de réception
filter-decision-undo = Annuler
filter-decision-undo-one = Annuler pour { $sender }
filter-decision-undone = Le courrier de { $sender } est de nouveau filtré comme les autres.
error-no-sender-decision = Cette décision a déjà été annulée.
error-no-feed = Ce site ne publie aucun flux de textes signalés.
