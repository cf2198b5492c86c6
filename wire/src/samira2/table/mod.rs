//! SAMIRA/2 encoder and decoder generated from the message table, without serde (docs/adr/0036).
//!
//! A struct contributes the indices of its keys, and one call for each field. The loop over pairs, the skipping of
//! unknown values and the bound on depth exist once, in [`Input`]. Bytes, values and errors are those of the serde
//! format, which tests compare. No path here can panic, and `cargo xtask size` checks that in linked programs.
//!
//! ```
//! use wire::samira2::table;
//! use wire::v2::{FromClient, Request, request};
//!
//! let ping = FromClient { id: 7, request: Some(Request::Ping(request::Nothing {})) };
//! let mut frame = [0; 16];
//! let len = table::write_frame(&ping, &mut frame)?;
//! assert_eq!(table::read(&frame[1..len]), Ok(ping));
//! # Ok::<(), wire::EncodeError>(())
//! ```

mod input;
mod list;
mod output;
mod value;

pub use input::{Input, Pairs};
pub use list::{InFrame, Items};
pub use output::{Output, SliceOutput};
#[cfg(feature = "alloc")]
pub use value::append_frame;
pub use value::{Value, Whole, read, read_indexed, write_frame};

#[cfg(all(test, feature = "std"))]
mod tests;
