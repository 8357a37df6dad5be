//! The choices of a user about the pages and the server's own mail.

use crate::named_enum;

named_enum! {
    /// A language of the pages and of the mail that the server writes.
    #[derive(Default)]
    #[schema(as = PreferredLanguage)]
    pub enum Language {
        /// English.
        #[default]
        En = (0, "en"),
        /// French.
        Fr = (1, "fr"),
    }
}

named_enum! {
    /// The colour scheme of the pages.
    #[derive(Default)]
    pub enum Theme {
        /// The scheme of the user's device.
        #[default]
        System = (0, "system"),
        /// Dark text on a light background.
        Light = (1, "light"),
        /// Light text on a dark background.
        Dark = (2, "dark"),
    }
}
