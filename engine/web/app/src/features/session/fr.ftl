## Signing in

sign-in-title = Se connecter
sign-in-username = Identifiant ou adresse
sign-in-password = Mot de passe
sign-in-remember = Rester connecté
sign-in-forgot = Mot de passe oublié ?
sign-in-or = ou
sign-in-passkey = Utiliser une clé d’accès
sign-in-link-advice = Suivez de nouveau le lien depuis le site de votre hébergeur, ou connectez-vous avec votre mot de passe.
sign-in-link-other = La session ouverte est celle de { $present }. Ce lien est destiné à { $login }.
sign-in-link-continue = Continuer en tant que { $login }
sign-in-link-notice = Cette session a été ouverte par un lien de connexion. Le courrier reste fermé, et la plupart des modifications demandent votre mot de passe.
sign-in-continue = Continuer
sign-in-other = Utiliser un autre compte
sign-in-code = Code
sign-in-code-help = Les six chiffres qu’affiche votre application d’authentification.
sign-in-recovery-code = Code de secours
sign-in-recovery-help = L’un des codes que vous avez conservés. Chacun ne sert qu’une fois.
sign-in-use-recovery = Utiliser un code de secours
sign-in-use-app = Utiliser l’application
sign-in-choice-code-help = Ce compte a un second facteur. Saisissez un code de son application d’authentification, ou un code de secours.
sign-in-again-help = Votre session a pris fin. Votre saisie en cours est conservée.
sign-in-step-password = Connexion
sign-in-step-password-help = Accédez à votre courrier et à vos réglages.
sign-in-step-second-factor-due = Second facteur
sign-in-step-second-factor-due-help = Votre compte demande aussi un code.
sign-in-step-account-choice-due = Choisir un compte
sign-in-step-account-choice-due-help = Vous pourrez en changer à tout moment, depuis le menu à votre nom.
sign-in-step-must-change-password = Choisir un nouveau mot de passe
sign-in-step-must-change-password-help = Votre mot de passe doit être remplacé avant de continuer.
sign-in-step-must-set-up-second-factor = Configurer un second facteur
sign-in-step-must-set-up-second-factor-help = Votre rôle exige un second facteur. Configurez-le pour continuer.

## Sessions and history

sessions-help = Les navigateurs et logiciels de messagerie connectés en ce moment. Si l’un d’eux vous est inconnu, changez le mot de passe.

## Linked accounts

links-help = Passez d’un compte à l’autre sans vous reconnecter. Un lien prend fin quand le mot de passe ou le second facteur de l’autre compte change.
links-switch-to = Changer de compte

## API tokens

tokens-title = Jetons d’API

## Access

access-title = Accès
access-help = Qui exploite ce serveur, qui est connecté, et qui est tenu à l’écart.

## Errors

error-session-ended = Votre session a pris fin. Reconnectez-vous.
error-sign-in-incomplete = La connexion en est à une autre étape. Rechargez la page.
error-must-change-password = Le mot de passe du compte doit d’abord être changé. Connectez-vous directement à ce compte.
error-must-set-up-second-factor = Le compte a d’abord besoin d’un second facteur. Connectez-vous directement à ce compte.
error-domain-suspended = Ce domaine est suspendu. Contactez votre hébergeur.
error-https-required = La connexion doit être chiffrée. Ouvrez cette page en https://.
error-direct-sign-in-required = Pour cela, connectez-vous avec le mot de passe propre à ce compte.
error-code-required = Ce compte a un second facteur. Saisissez un code.
error-wrong-code = Ce code est incorrect ou a déjà servi. Attendez le suivant.
error-wrong-password = Ce n’est pas le mot de passe actuel.
error-link-refused = L’identifiant ou le mot de passe de ce compte est incorrect.
error-link-to-self = C’est le compte que vous utilisez. Indiquez-en un autre.
error-out-of-scope = Le jeton ou le mot de passe d’application ne le permet pas.
error-invalid-api-token = Le jeton d’API est inconnu, révoqué ou expiré.
error-unknown-api-token = Ce jeton a déjà été révoqué.
error-invalid-token-name = Saisissez un nom de 100 caractères au plus.
error-expiry-in-past = Choisissez une date future.
error-no-areas = Choisissez au moins une rubrique.
error-unknown-token-domain = Vous n’administrez aucun domaine de ce nom.
confirm-sign-in-title = Confirmez votre identité
confirm-sign-in-help = Cette action demande une connexion récente. Saisissez votre mot de passe, ou utilisez une clé d’accès.
confirm-sign-in-provider-help = Cette action demande une connexion récente auprès de votre fournisseur d’identité.
error-single-sign-on-only = Ce compte utilise l’authentification unique. Connectez-vous avec l’identifiant de votre organisation.
error-link-opens-no-mail = Un lien de connexion n’ouvre pas le courrier. Confirmez votre identité, en haut de la page.
error-passkey-host = Les clés d’accès demandent un nom d’hôte. Ouvrez cette page par le nom du serveur.
error-passkey-expired = Le délai est écoulé. Réessayez.
error-passkey-not-registered = Cette clé d’accès n’est pas enregistrée ici. Connectez-vous autrement.
error-passkey-refused = La clé d’accès a été refusée. Elle doit être protégée par un code ou une empreinte.
error-passkey-cancelled = Aucune clé d’accès n’a été utilisée.
error-passkey-exists = Cet appareil a déjà une clé d’accès pour ce compte.
error-other-passkey = Cette clé d’accès appartient à un autre compte.
confirm-sign-in-password = Votre mot de passe
confirm-sign-in = Confirmer
error-recent-sign-in-required = Rien n’a été modifié. Réessayez et confirmez avec votre mot de passe.
