//! SMTP framing and grammar.
//!
//! A line, a dot-terminated message or a chunk is framed before its content is parsed. Every parser
//! returns a value or an error for any input.

mod arguments;
mod body;
mod dot;
mod line;
mod line_shape;
mod path;
mod replies;
mod xtext;

pub use arguments::{chunk, mail, recipient};
pub use body::{BodyLimits, Framing, Message, Progress, Receiver};
pub use dot::DotEncoder;
pub use line::{LINE_ENDLESS, LineReader};
pub(crate) use path::BLANKS;
pub use path::{forward_path, reverse_path, split_path};
pub use replies::{REPLY_LINE_MAX, ReplyReader};
pub use xtext::{original_recipient, xtext_decode, xtext_encode};
