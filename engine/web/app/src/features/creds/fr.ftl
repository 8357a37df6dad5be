## Passwords

creds-password = Mot de passe
creds-current-password = Mot de passe actuel
creds-new-password = Nouveau mot de passe
creds-new-password-again = Répétez le mot de passe
creds-password-rules = Au moins 8 caractères dont une lettre et un chiffre, ou une phrase d’au moins 15 caractères.
creds-mismatch = Les deux mots de passe diffèrent. Saisissez deux fois le même.
creds-change-password = Changer le mot de passe
creds-change-password-help = Vos autres sessions seront fermées. Les applications de messagerie qui utilisent ce mot de passe demanderont le nouveau.
creds-username = Identifiant
creds-login = Identifiant ou adresse
creds-continue = Continuer

## The Security screen

creds-security-title = Sécurité
creds-factor-scan = Scannez ce code avec une application d’authentification, comme Aegis, FreeOTP ou Google Authenticator.
creds-factor-qr = Code QR pour l’application d’authentification
creds-factor-manual = Ou saisissez cette clé dans l’application :
creds-factor-copy = Copier la clé
creds-factor-code = Code à six chiffres de l’application
creds-factor-mail-apps = Votre mot de passe ne fonctionnera plus dans les applications de messagerie. Chacune aura besoin d’un mot de passe d’application, à créer dans Sécurité.
creds-factor-enable = Activer
creds-codes = Codes de secours
creds-codes-help = Si vous perdez votre téléphone, chacun de ces codes permet une connexion. Gardez-les en lieu sûr : ils ne seront plus affichés.
creds-codes-file = Codes de secours de { $account } sur { $host }. Chacun ne sert qu’une fois.
creds-codes-copy = Copier les codes
creds-codes-saved = Je les ai conservés

## What an administrator does

creds-way = Choix du mot de passe
creds-way-invite = Inviter le titulaire
creds-way-invite-help = Le titulaire choisit le mot de passe grâce à un lien à usage unique.
creds-way-generate = Générer un mot de passe
creds-way-generate-help = Il ne vous est montré qu’une fois.
creds-way-type = Saisir un mot de passe
creds-way-type-help = Vous le transmettez vous-même.
creds-invite-to = Envoyer l’invitation à
creds-invite-to-help = Une adresse que le titulaire consulte déjà. Laissez vide pour obtenir le lien vous-même.
creds-must-change = Doit changer de mot de passe à la prochaine connexion
creds-language-default = Par défaut
creds-welcome = Déposer dans la boîte un message de bienvenue avec les réglages
creds-set-password = Définir le mot de passe
creds-invitation-link = Lien d’invitation
creds-invitation-until = L’invitation ne sert qu’une fois, jusqu’au { $date }.
creds-mail-sent = Un message est en route vers { $addresses }.
creds-mail-failed = Le compte existe, mais son message n’a pas été envoyé
creds-policy-title = Règles de connexion

## Single-use links

creds-to-sign-in = Retour à la connexion
creds-forgot-title = Mot de passe oublié
creds-forgot-help = Un lien pour choisir un nouveau mot de passe sera envoyé à l’adresse de secours de votre compte.
creds-forgot-send = Envoyer le lien
creds-forgot-sent-title = Consultez votre autre boîte
creds-forgot-sent = Si { $login } existe et possède une adresse de secours, un lien vient d’y être envoyé. Il est valable une heure.
creds-forgot-nothing = Rien après quelques minutes ? Regardez dans les indésirables, ou demandez un nouveau mot de passe à votre administrateur.
creds-link-invalid = Ce lien a expiré ou a déjà servi
creds-link-new = Demander un nouveau lien
creds-reset-title = Choisissez un nouveau mot de passe
creds-invited-title = Bienvenue
creds-reset-help = Choisissez le mot de passe de { $login }.
creds-reset-advice = S’il s’agissait d’une invitation, demandez-en une nouvelle à votre administrateur.
creds-code = Code
creds-code-help = Celui de votre application d’authentification, ou l’un de vos codes de secours.
creds-keep-address = Envoyer un lien à { $address } si j’oublie mon mot de passe
creds-reset-done-title = Votre mot de passe est défini
creds-reset-done = Utilisez-le avec { $login }, ici et dans vos applications de messagerie.
creds-reset-done-factor = La connexion demandera un autre code. Les mots de passe d’application de { $login } ont été révoqués : créez-en de nouveaux pour vos applications de messagerie.
creds-confirm-title = Confirmer l’adresse de secours
creds-confirm-help = En cas d’oubli du mot de passe de { $login }, un lien pour en choisir un nouveau sera envoyé à { $address }.
creds-confirm = Confirmer
creds-confirm-done = { $address } est désormais l’adresse de secours de { $login }.
creds-confirm-advice = Connectez-vous et saisissez de nouveau l’adresse dans Sécurité pour recevoir un nouveau lien.

## The first start

creds-setup-title = Configurer Estafette
creds-setup-help = Étape 1 sur 3. Créez l’opérateur : le compte qui gère tout le serveur.
creds-setup-username-help = Il ne doit pas se terminer par un chiffre.
creds-setup-name = Votre nom
creds-setup-create = Créer l’opérateur
creds-setup-advice = Exécutez « estafette operator setup-link » sur le serveur pour en obtenir un nouveau.
creds-first-title = Le premier domaine

## Errors

error-password-too-short = Le mot de passe doit compter au moins 8 caractères.
error-password-too-long = Le mot de passe dépasse 256 octets. Raccourcissez-le.
error-password-no-letter = Ajoutez une lettre, ou utilisez au moins 15 caractères.
error-password-no-digit = Ajoutez un chiffre, ou utilisez au moins 15 caractères.
error-password-control-character = Le mot de passe contient une tabulation ou un autre caractère de contrôle. Retirez-le.
error-password-is-username = Le mot de passe ne doit être ni l’identifiant ni l’adresse.
error-password-common = Ce mot de passe figure parmi les plus courants. Choisissez-en un autre.
error-password-predictable = Une répétition ou une suite de touches se devine facilement. Essayez quelques mots sans rapport entre eux.
error-password-unchanged = Choisissez un mot de passe différent de l’actuel.
error-current-password-required = Saisissez votre mot de passe actuel.
error-invalid-link = Ce lien a expiré ou a déjà servi. Demandez-en un nouveau.
error-too-many-reset-links = Plusieurs liens ont déjà été envoyés. Utilisez-en un, ou réessayez dans une heure.
error-too-many-mails = Trop de messages ont été demandés. Réessayez dans une heure.
error-second-factor-exists = Le compte a déjà un second facteur. Désactivez-le d’abord.
error-no-second-factor = Le compte n’a pas de second facteur.
error-unknown-app-password = Ce mot de passe d’application n’existe plus.
error-invalid-login-name = Un identifiant compte au plus 255 caractères, sans espaces.
error-unknown-login-name = Le compte n’a pas cet identifiant.
error-password-on-old-server = Votre compte est encore sur son ancien serveur. Changez-y le mot de passe.
error-no-protocols = Choisissez au moins un protocole.
error-own-address = Cette adresse ne peut pas être consultée sans le mot de passe du compte. Choisissez-en une autre.
error-unsafe-address = Cette adresse est gérée par une personne aux droits moindres, qui pourrait s’emparer du compte. Choisissez une adresse hébergée ailleurs.
error-undeliverable-address = Cette adresse n’accepte pas de courrier. Vérifiez son orthographe.
