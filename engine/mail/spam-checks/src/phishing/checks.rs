//! The names and explanations of the phishing checks. Their scores are in `data/scores.toml`.

macro_rules! checks {
    ($($check:ident $name:literal $description:literal,)*) => {
        /// A phishing check.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub(super) enum Check {
            $($check,)*
        }

        impl Check {
            /// All checks, in the order of their discriminants.
            pub(super) const ALL: &[Check] = &[$(Check::$check,)*];

            /// Returns the name in data files and explanations.
            pub(super) fn name(self) -> &'static str {
                match self {
                    $(Check::$check => $name,)*
                }
            }

            /// Returns what the check observed, as a clause in lower case.
            pub(super) fn description(self) -> &'static str {
                match self {
                    $(Check::$check => $description,)*
                }
            }
        }
    };
}

checks! {
    BrandName "BRAND_NAME" "the sender uses a brand's name but an unrelated domain",
    BrandMention "BRAND_MENTION" "the sender's name mentions a brand that is unrelated to its domain",
    BrandSubject "BRAND_SUBJECT" "a lure from an unrelated domain names a brand in its subject",
    BrandAddress "BRAND_ADDRESS" "the From address contains the name of an unrelated brand",
    BrandCopyright "BRAND_COPYRIGHT" "the text bears the copyright notice of a brand that did not send it",
    BrandFreemail "BRAND_FREEMAIL" "a brand's name is used from a free mail account",
    BrandForeignLinks "BRAND_FOREIGN_LINKS" "the From domain is a brand's, but most links lead elsewhere",
    LookalikeSender "LOOKALIKE_SENDER" "the From domain imitates a brand's domain",
    LookalikeOwnDomain "LOOKALIKE_OWN_DOMAIN" "the From domain imitates the recipient's domain",
    OwnDomainName "OWN_DOMAIN_NAME" "an outside sender has the recipient's domain in its name",
    OwnDomainSubject "OWN_DOMAIN_SUBJECT"
        "an account warning from outside names the recipient's domain in its subject",
    ColleagueName "COLLEAGUE_NAME" "an outside sender uses the name of a colleague",
    NameOtherAddress "NAME_OTHER_ADDRESS" "the sender's name shows an address in another domain",
    NameLure "NAME_LURE" "the sender's name is itself a lure",
    RoleFreemail "ROLE_FREEMAIL" "a free mail account poses as a service or a department",
    FromMalformed "FROM_MALFORMED" "the From header is malformed, which can hide the real sender",
    FromRandom "FROM_RANDOM" "the From address looks randomly generated",
    FromFreeHost "FROM_FREE_HOST" "the From domain is a hosting service's default name",
    DisguisedHeader "DISGUISED_HEADER"
        "the sender's name or the subject is disguised with look-alike or invisible characters",
    DisguisedText "DISGUISED_TEXT"
        "words of the text are disguised with look-alike or invisible characters",
    SubjectAddress "SUBJECT_ADDRESS" "the subject calls the recipient by an email address",
    GreetingAddress "GREETING_ADDRESS" "the greeting calls the recipient by an email address",
    ReplyFreemail "REPLY_FREEMAIL" "replies go to a free mail account other than the sender",
    ContactFreemail "CONTACT_FREEMAIL" "a lure asks the reader to write to a free mail account",
    Callback "CALLBACK" "a payment notice offers only a phone number",
    PaymentFreemail "PAYMENT_FREEMAIL"
        "a payment notice with a phone number comes from a free mail account",
    LinkMaskedName "LINK_MASKED_NAME" "a link displays a well-known domain but leads to another",
    LinkLookalike "LINK_LOOKALIKE" "a link leads to a host that imitates a well-known domain",
    LinkShortener "LINK_SHORTENER" "a link hides its target behind a URL shortener",
    LinkRedirector "LINK_REDIRECTOR" "a link passes through the open redirector of a well-known site",
    LinkFreeHost "LINK_FREE_HOST" "a link leads to a page on free hosting",
    LinkHostedSignIn "LINK_HOSTED_SIGN_IN" "a request to sign in leads to free hosting",
    LinkAbusedTld "LINK_ABUSED_TLD" "a link uses a top-level domain that is common in phishing",
    LinkIpAddress "LINK_IP_ADDRESS" "a link has an IP address in place of a site's name",
    LinkPlantedPage "LINK_PLANTED_PAGE" "a link leads to a page inside the system folders of a website",
    LinksAnonymous "LINKS_ANONYMOUS" "most links lead to hosts that reveal no owner",
    LureForeignLinks "LURE_FOREIGN_LINKS" "a lure links only to sites other than the sender's",
    ImageForeignLinks "IMAGE_FOREIGN_LINKS"
        "the message is little more than an image that links to another site",
    PasswordForm "PASSWORD_FORM" "the message or an attached page asks for a password in a form",
    FileHtmlForm "FILE_HTML_FORM" "an attached web page contains a form",
    FileHtmlScript "FILE_HTML_SCRIPT" "an attached web page contains a script",
    FileHtmlSmuggling "FILE_HTML_SMUGGLING"
        "an attached web page unpacks hidden content or redirects the reader",
    FileSvgScript "FILE_SVG_SCRIPT" "an attached SVG image contains a script",
    FileExecutable "FILE_EXECUTABLE" "an attached file is a program",
    FileDiskImage "FILE_DISK_IMAGE" "an attached file is a disk image",
    FileDisguised "FILE_DISGUISED" "the name of an attached file hides its real type",
    FileWrappedProgram "FILE_WRAPPED_PROGRAM" "an archive holds little but a program or a disk image",
    FileEncrypted "FILE_ENCRYPTED" "an attachment is encrypted, and the text gives its password",
    FilePdfAction "FILE_PDF_ACTION" "an attached PDF runs a script or a program",
    FileRandomName "FILE_RANDOM_NAME" "the name of an attached document looks randomly generated",
    FileCarriesLink "FILE_CARRIES_LINK" "a short message keeps its link inside an attachment",
    QrSignIn "QR_SIGN_IN" "a QR code comes with a request about the reader's account",
    WordingAccountThreat "WORDING_ACCOUNT_THREAT" "the text threatens the loss of an account",
    WordingVerify "WORDING_VERIFY" "the text asks the reader to confirm an identity or account details",
    WordingSignInAlert "WORDING_SIGN_IN_ALERT" "the text warns of a suspicious sign-in or transaction",
    WordingMailbox "WORDING_MAILBOX"
        "the text warns of a full mailbox, held messages or an expiring password",
    WordingDocument "WORDING_DOCUMENT" "the text announces a shared document or a voice message",
    WordingParcel "WORDING_PARCEL" "the text claims that a parcel is held",
    WordingBilling "WORDING_BILLING" "the text claims that a payment failed or a subscription expired",
    WordingRefund "WORDING_REFUND" "the text promises a refund or warns of expiring points",
    WordingPrize "WORDING_PRIZE" "the text claims that the reader was chosen for a prize",
    WordingWallet "WORDING_WALLET" "the text offers cryptocurrency or asks for access to a wallet",
    WordingAdvanceFee "WORDING_ADVANCE_FEE" "the text offers an inheritance, a donation or a secret deal",
    WordingExtortion "WORDING_EXTORTION" "the text claims that the reader was hacked or filmed",
    WordingFavor "WORDING_FAVOR"
        "the text asks for gift cards, an urgent transfer or a change of bank details",
    WordingRomance "WORDING_ROMANCE" "the text lures with dates or sex",
    WordingWindfall "WORDING_WINDFALL" "the text promises easy gains or a miracle cure",
    WordingDeadline "WORDING_DEADLINE" "the text sets a final deadline",
    WordingImpersonal "WORDING_IMPERSONAL" "the greeting does not name the reader",
    WordingDense "WORDING_DENSE" "the text piles up several lures",
}
