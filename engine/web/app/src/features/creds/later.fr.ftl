## Passwords

creds-password-changed = Votre mot de passe est changé et vos autres sessions sont fermées.
creds-password-not-permitted = Seul votre administrateur peut changer votre mot de passe.
creds-last-changed = Dernière modification

## The Security screen

creds-security-help = Votre façon de vous connecter, les appareils qui ont accès à votre compte et ce qui s’y est passé.
creds-security-help-other = Les moyens de connexion de ce compte. Vous pouvez révoquer ses clés d’accès, ses mots de passe d’application et son second facteur, mais seul le titulaire peut en ajouter.
creds-tab-sign-in = Connexion
creds-tab-sessions = Sessions
creds-tab-history = Historique
creds-factor = Second facteur
creds-factor-help = La connexion demande aussi un code fourni par une application de votre téléphone : un mot de passe volé ne suffit plus.
creds-factor-off = Désactivé
creds-factor-due = Obligatoire, mais pas encore configuré
creds-factor-on-since = Activé depuis le { $date }
creds-factor-set-up = Configurer
creds-factor-set-up-title = Configurer un second facteur
creds-factor-disable = Désactiver
creds-factor-disable-title = Désactiver le second facteur
creds-factor-disable-help = Votre mot de passe suffira de nouveau à ouvrir le compte. Vos codes de secours seront supprimés.
creds-factor-disable-required = Votre rôle exige un second facteur : vous devrez en configurer un nouveau aussitôt. Vos codes de secours seront supprimés.
creds-factor-disabled = Le second facteur est désactivé.
creds-codes-left = { $count ->
    [one] { $count } code inutilisé
   *[other] { $count } codes inutilisés
}
creds-codes-few = Vos codes de secours s’épuisent. Créez-en de nouveaux.
creds-codes-replace = Nouveaux codes de secours
creds-codes-replace-action = Remplacer les codes
creds-codes-replace-help = Vos codes de secours actuels ne fonctionneront plus.
creds-recovery = Adresse de secours
creds-recovery-help = Si vous oubliez votre mot de passe, un lien pour en choisir un nouveau y est envoyé.
creds-recovery-confirmed = Adresse confirmée
creds-recovery-none = Aucune
creds-recovery-add = Ajouter une adresse
creds-recovery-change = Changer d’adresse
creds-recovery-field-help = Une adresse que vous pouvez consulter sans ce compte.
creds-recovery-send = Envoyer un lien de confirmation
creds-recovery-pending = Un lien a été envoyé à { $address }. Ouvrez-le avant le { $date } pour confirmer l’adresse.
creds-recovery-remove = Retirer l’adresse de secours
creds-recovery-remove-help = Si vous oubliez votre mot de passe, seul un administrateur pourra vous aider.
creds-recovery-removed = L’adresse de secours est retirée.
creds-app-title = Mots de passe d’application
creds-app-help = Un mot de passe par application de messagerie, révocable séparément. Avec un second facteur, ces applications n’en acceptent pas d’autre.
creds-app-needed = Vos applications de messagerie ne peuvent pas se connecter tant que vous ne leur avez pas créé un mot de passe d’application.
creds-app-new = Nouveau mot de passe d’application
creds-app-name-help = L’appareil ou l’application qui l’utilisera, par exemple « Téléphone ».
creds-app-protocols = Protocoles
creds-protocol-imap = Lire le courrier (IMAP)
creds-protocol-submission = Envoyer du courrier (SMTP)
creds-protocol-pop3 = Relever le courrier (POP3)
creds-protocol-jmap = Lire et envoyer du courrier (JMAP)
creds-protocol-dav = Contacts et agendas (CardDAV, CalDAV)
creds-protocol-managesieve = Modifier les règles (ManageSieve)
creds-protocol-http = Utiliser l’API, sans administration (HTTP)
creds-app-created = Dans l’application, connectez-vous en tant que { $login } avec ce mot de passe.
creds-app-created-on = Création
creds-app-last-used = Dernière utilisation
creds-app-empty = Aucun mot de passe d’application
creds-app-empty-own = Créez-en un pour chaque téléphone ou ordinateur qui lit votre courrier.
creds-app-empty-other = Le titulaire peut en créer sur cette page.
creds-revoke = Révoquer
creds-app-revoke-title = { $count ->
    [one] Révoquer ce mot de passe d’application ?
   *[other] Révoquer { $count } mots de passe d’application ?
}
creds-app-revoke-help = La connexion sera coupée aussitôt pour : { $names }. Cette action est irréversible.
creds-app-revoked = Le mot de passe d’application est révoqué.

## What an administrator does

creds-panel-title = Mot de passe et connexion
creds-no-password = Pas encore de mot de passe
creds-invite = Créer l’invitation
creds-password-set = Le mot de passe est défini.
creds-invite-effect = Le mot de passe actuel reste valable jusqu’à l’utilisation du lien.
creds-set-effect = Toutes les sessions du compte seront fermées et ses mots de passe d’application révoqués.
creds-invitation = Invitation
creds-invited = Valable jusqu’au { $date }
creds-invitation-failed = L’invitation n’a pas pu être remise à { $address }
creds-invitation-delayed = L’invitation pour { $address } est retardée ; un nouvel essai suivra
creds-reset-failed = Le lien pour un nouveau mot de passe n’a pas pu être remis à { $address }
creds-reset-delayed = Le lien pour un nouveau mot de passe destiné à { $address } est retardé ; un nouvel essai suivra
creds-confirmation-failed = Le lien de confirmation n’a pas pu être remis à { $address }
creds-confirmation-delayed = Le lien de confirmation pour { $address } est retardé ; un nouvel essai suivra
creds-send-again = Renvoyer
creds-send-again-title = Renvoyer l’invitation
creds-send-again-help = Vérifiez l’adresse. Le lien précédent ne fonctionnera plus.
creds-invited-for = Pour { $address }, valable jusqu’au { $date }
creds-invited-by-mail = Envoyée à { $address }, valable jusqu’au { $date }
creds-send-settings = Envoyer les réglages
creds-send-settings-help = Le message indique l’identifiant, les serveurs et leurs ports, ainsi que l’adresse de ces pages. Il ne contient aucun mot de passe.
creds-send-to = Destinataire
creds-send-to-help = Laissez vide pour écrire au compte lui-même.
creds-send = Envoyer
creds-revoke-invitation = Révoquer l’invitation
creds-revoke-invitation-help = Le lien ne fonctionnera plus. Vous pourrez en créer un nouveau à tout moment.
creds-revoke-factor = Réinitialiser le second facteur
creds-revoke-factor-help = Le mot de passe suffira à ouvrir le compte et les codes de secours seront supprimés. Assurez-vous que la demande vient bien du titulaire.
creds-revoke-recovery = Retirer l’adresse
creds-revoke-recovery-help = Les liens de mot de passe oublié n’y seront plus envoyés. Seul le titulaire pourra ajouter une adresse.
creds-policy-help = Ce que ce serveur exige des personnes qui se connectent.
creds-policy-effect = Qui n’en a pas encore doit le configurer avant toute autre action dans ces pages ou dans l’API.
creds-policy-roles = Rôles tenus d’utiliser un second facteur
creds-policy-operator = Opérateurs
creds-policy-domain-administrator = Administrateurs de domaine et délégués
creds-policy-support = Assistance
creds-policy-reseller = Revendeurs
creds-policy-owner = Tous les titulaires d’une boîte
creds-policy-owner-help = Une fois celui-ci configuré, leurs applications de messagerie auront besoin de mots de passe d’application.
creds-policy-self = Cette règle vous concerne aussi. Configurez d’abord votre propre second facteur.

## The first start

creds-first-help = Étape 2 sur 3. Indiquez un domaine dont ce serveur recevra le courrier. Vous devez pouvoir modifier ses enregistrements DNS.
creds-first-plan = Offre
creds-first-plan-help = Boîtes : { $mailboxes }. Stockage : { $storage }. Vous pourrez en changer plus tard.
creds-first-administrator = L’administrateur du domaine
creds-first-administrator-help = Ce compte n’est pas décompté de l’offre. Sa petite boîte reçoit le courrier de postmaster et d’abuse.
creds-first-create = Créer le domaine
creds-first-skip = Plus tard
creds-first-dns-title = Enregistrements DNS de { $domain }
creds-first-dns-help = Étape 3 sur 3. Publiez ces enregistrements chez votre hébergeur DNS, puis vérifiez-les. Vous les retrouverez dans les pages du domaine.
creds-first-finish = Aller au domaine
creds-first-secure = Protéger mon compte

## Errors

creds-revoke-others = Révoquer aussi mes mots de passe d’application, mes clés d’accès et mes jetons d’API
creds-passkeys = Clés d’accès
creds-passkeys-help = Une clé d’accès ouvre ces pages avec une empreinte, un visage ou un code d’appareil, à la place du mot de passe et du second facteur.
creds-passkeys-unavailable = Pour ajouter une clé d’accès, ouvrez ces pages par leur nom d’hôte dans un navigateur récent.
creds-passkeys-empty = Aucune clé d’accès n’a été ajoutée.
creds-passkey-add = Ajouter une clé d’accès
creds-passkey-added = La clé d’accès a été ajoutée.
creds-passkey-name-help = L’appareil ou le gestionnaire de mots de passe qui la conservera.
creds-passkey-used = Pour { $host }, dernière utilisation le { $date }
creds-passkey-unused = Pour { $host }, ajoutée le { $date }
creds-passkey-revoke = Révoquer { $name }
creds-passkey-remove = Révoquer la clé d’accès { $name } ?
creds-passkey-remove-help = Les sessions qu’elle a ouvertes seront fermées. Supprimez-la aussi de l’appareil.
creds-passkey-removed = La clé d’accès a été révoquée.
error-unknown-passkey = Cette clé d’accès n’existe plus.
error-no-account-links = Un compte qui se connecte par le fournisseur d’identité ou l’annuaire de votre organisation ne peut pas être lié à d’autres comptes.
error-no-sign-in-link = Les opérateurs, les revendeurs, l’assistance et les comptes soumis à l’authentification unique n’ont pas de lien de connexion.
take-back = Reprendre le compte
take-back-help = À utiliser si un intrus a accès au compte. Ses sessions, jetons d’API, mots de passe d’application et liens, son second facteur et son adresse de secours sont supprimés, ainsi que tout son courrier en attente ou programmé, même celui du titulaire. Cette action est irréversible.
take-back-help-local = Le compte reçoit un mot de passe provisoire.
take-back-help-ldap = Le dernier mot de passe LDAP utilisé ici sera refusé. Le titulaire devra en obtenir un nouveau sur le serveur LDAP.
take-back-step-ldap-password = Définissez un nouveau mot de passe sur le serveur LDAP. Le dernier utilisé ici est refusé.
take-back-step-ldap-password-changed = Le serveur LDAP a un nouveau mot de passe, qui fonctionne ici. Remplacez-le là-bas si l’intrus peut le connaître.
take-back-step-identity-provider = Réinitialisez les accès de l’utilisateur chez le fournisseur d’identité, mettez-y fin à ses sessions et à ses jetons de rafraîchissement, puis répétez cette action. Un nouveau jeton de ce fournisseur permet toujours de se connecter.
take-back-step-old-server = Changez le mot de passe sur l’ancien serveur, qui vérifie encore les connexions.
take-back-done = Les accès sont révoqués. Messages en attente supprimés : { $queued }. Messages programmés annulés : { $scheduled }.
take-back-not-purged = Une partie du courrier en attente ou programmé est inaccessible et peut encore partir. Répétez cette action.
take-back-nodes = Un serveur n’a pas répondu. Ses sessions peuvent encore lire le courrier jusqu’à son retour.
take-back-held = Le courrier sortant du compte reste retenu jusqu’à ce qu’un opérateur le libère.
take-back-review = Vérifiez ces réglages. Supprimez ceux que le titulaire ne reconnaît pas.
take-back-no-forwards = Le compte n’a ni transfert ni règles actives.
take-back-kind-forward = Transfert vers { $to }
take-back-kind-group = Membre du groupe { $to }
take-back-kind-bcc = Copie à { $to }
take-back-kind-auto-reply = Transfert d’une réponse automatique vers { $to }
take-back-kind-rule = Règle qui envoie à { $to }
take-back-kind-shared-folder = Courrier, agendas ou contacts partagés avec { $to }
take-back-kind-identity-bcc = Identité qui copie le courrier envoyé à { $to }
take-back-kind-identity-replies = Identité qui dirige les réponses vers { $to }
take-back-identities = Les identités du webmail n’ont pas pu être lues ou modifiées. Répétez cette action.
take-back-removed = (adresse retirée, que le titulaire peut rétablir)
take-back-off = (désactivé)
take-back-paused = (en pause jusqu’à votre confirmation sur la page de transfert du compte)
take-back-script = Règles actives : { $name }
take-back-changes = Modifications des 30 derniers jours
take-back-settings = Ce compte a défini ces réglages pour d’autres. Ils restent en vigueur tant que vous ne les révoquez pas sur la page Délégués de leur domaine.
take-back-more-settings = Cette page peut en présenter d’autres.
take-back-webhooks = Ce compte pouvait modifier les webhooks, qui envoient à { $hosts }. Supprimez ceux que vous ne connaissez pas.
take-back-more = Les modifications récentes ne sont pas toutes affichées. Consultez le journal d’audit.
