//! Cluster formats (decision 074). A format is a set of log entries, rows and files. It is used only
//! after every node has said that it supports it, because a node stops at an entry that it cannot read.

/// The format of a cluster that has activated none.
pub const FORMAT_FIRST: u32 = 1;
/// The format that adds the settings of automatic rebalancing.
pub const FORMAT_REBALANCING: u32 = 2;
/// The format that adds the cold tier.
pub const FORMAT_COLD_TIER: u32 = 3;
/// The format that adds everything that version 0.1.0 cannot read, or would apply differently.
pub const FORMAT_V0_2: u32 = 4;
/// The highest format that this program supports.
pub const FORMAT_NEWEST: u32 = FORMAT_V0_2;

/// A command of a replicated state machine. Implement it with [`crate::cluster_formats!`].
pub trait ClusterFormat {
    /// The cluster format that must be active before this command may enter the log.
    fn format(&self) -> u32;
}

/// Declares the cluster format of each variant of a command. A variant that is left out is a compile
/// error. A variant under `nested` has the format of the named field.
///
/// ```
/// # use estafette_record::{cluster_formats, format::ClusterFormat};
/// enum Edit { Add(u8), Shrink }
/// enum Command { Clear, Edit { edit: Edit } }
/// cluster_formats!(Edit { FORMAT_FIRST: [Add], FORMAT_REBALANCING: [Shrink], });
/// cluster_formats!(Command { FORMAT_FIRST: [Clear], } nested { Edit: edit });
/// assert_eq!(Command::Edit { edit: Edit::Shrink }.format(), 2);
/// ```
///
/// ```compile_fail
/// enum Command { Clear, Shrink }
/// estafette_record::cluster_formats!(Command { FORMAT_FIRST: [Clear], });
/// ```
///
/// The prefix `unchecked` says that the proposer does not compare the format with the active one.
/// Such a declaration compiles only while all its variants have the first format.
#[macro_export]
macro_rules! cluster_formats {
    (unchecked $type:ident { $($format:ident: $variants:tt),+ $(,)? }) => {
        $crate::cluster_formats!($type { $($format: $variants,)+ });
        const _: () = assert!(
            $(matches!($crate::format::$format, $crate::format::FORMAT_FIRST))&&+,
            "make the proposer wait for the active cluster format, and then remove `unchecked`"
        );
    };
    (
        $type:ident { $($format:ident: [$($variant:ident),+ $(,)?]),+ $(,)? }
        $(nested { $($outer:ident: $field:tt),+ $(,)? })?
    ) => {
        impl $crate::format::ClusterFormat for $type {
            fn format(&self) -> u32 {
                match self {
                    $($($type::$variant { .. })|+ => $crate::format::$format,)+
                    $($($type::$outer { $field: inner, .. } => inner.format(),)+)?
                }
            }
        }
    };
}
