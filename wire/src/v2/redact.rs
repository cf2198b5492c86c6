//! Keeps secrets and the texts of messages out of `Debug` output, and so out of logs.
//!
//! Every field that holds text or bytes is marked where it is declared. `=> public` prints the value, and `=> private`
//! prints `..` in its place:
//!
//! ```
//! struct Login<'a> {
//!     username: &'a str,
//!     password: &'a str,
//!     device: u64,
//! }
//! wire::redacted_debug! { Login<'a> { username => public, password => private, device, } }
//!
//! let login = Login { username: "al", password: "hunter2", device: 7 };
//! assert_eq!(format!("{login:?}"), r#"Login { username: "al", password: .., device: 7 }"#);
//! ```
//!
//! A field without a mark must be [`SafeToLog`]. Text and bytes are not, so a forgotten mark is a build error:
//!
//! ```compile_fail,E0277
//! struct Login<'a> {
//!     password: &'a str,
//! }
//! wire::redacted_debug! { Login<'a> { password, } }
//! ```

use core::fmt::Debug;

use super::List;

/// A type whose `Debug` output cannot reveal a secret: a number, a flag, or a type that hides its own private fields.
#[diagnostic::on_unimplemented(
    message = "a field of type `{Self}` may hold a secret",
    note = "end the declaration of the field with `=> public` or `=> private`"
)]
pub trait SafeToLog: Debug {}

impl SafeToLog for u64 {}
impl SafeToLog for bool {}
impl<T: SafeToLog> SafeToLog for Option<T> {}
#[cfg(feature = "alloc")]
impl<T: SafeToLog> SafeToLog for List<'_, T> {}
#[cfg(not(feature = "alloc"))]
impl<'a, T: SafeToLog + Clone + crate::samira2::table::Value<'a>> SafeToLog for List<'a, T> {}

/// Returns `value` for printing. [`redacted_debug!`](crate::redacted_debug) passes each unmarked field through this
/// function, so that the compiler checks the field's type.
pub fn unmarked<T: SafeToLog>(value: &T) -> &dyn Debug {
    value
}

/// Implements `Debug` and [`SafeToLog`] for a struct, given its fields and their marks. See [`crate::v2::redact`].
#[macro_export]
macro_rules! redacted_debug {
    ($name:ident $(<$lt:lifetime>)? { $($field:ident $(=> $mark:ident)?,)* }) => {
        impl $(<$lt>)? core::fmt::Debug for $name $(<$lt>)? {
            fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
                f.debug_struct(stringify!($name))
                    $(.field(stringify!($field), $crate::redacted_debug!(@value [$($mark)?] self.$field)))*
                    .finish()
            }
        }

        impl $(<$lt>)? $crate::v2::redact::SafeToLog for $name $(<$lt>)? {}
    };
    (@value [] $value:expr) => { $crate::v2::redact::unmarked(&$value) };
    (@value [public] $value:expr) => { &$value };
    (@value [private] $value:expr) => { &format_args!("..") };
}
