//! Declaration of the structs that requests, replies and events are made of.

/// Declares the contents of messages, and their items: structs whose keys may all be missing. A writer leaves out
/// a key whose value is the default.
///
/// A field that holds text ends in `=> public` or `=> private`, which decides whether `Debug` prints it. See
/// [`crate::v2::redact`].
macro_rules! messages {
    ($(
        $(#[$doc:meta])+ $name:ident $(<$lt:lifetime>)? $(as $owned:ident $(then $then:ident)?)?
        { $($(#[$field_doc:meta])+ $field:ident: $type:ty $(=> $mark:ident)?,)* }
    )+) => {
        $(
            $(#[$doc])+
            #[derive(Clone, PartialEq, Default, serde::Serialize)]
            #[cfg_attr(feature = "alloc", derive(serde::Deserialize))]
            #[serde(default)]
            // Lists borrow from the frame as well, but the derive sees borrows in plain references only.
            $(#[serde(bound(deserialize = "'de: 'a"))] #[cfg_attr(any(), borrows($lt))])?
            pub struct $name $(<$lt>)? {
                $(
                    $(#[$field_doc])+
                    #[serde(skip_serializing_if = "crate::v2::content::is_default")]
                    pub $field: $type,
                )*
            }

            $crate::fields! { $name $(<$lt>)? { $($field,)* } }

            #[cfg(feature = "alloc")]
            $crate::v2::owned::twin! { [$($owned $($then)?)?] $name $(<$lt>)? { $($(#[$field_doc])+ $field: $type,)* } }

            $crate::redacted_debug! { $name $(<$lt>)? { $($field $(=> $mark)?,)* } }
        )+
    };
}
pub(crate) use messages;

/// Names a content that borrows nothing but a list. With an allocator it owns the list, and so has no lifetime.
#[cfg(feature = "alloc")]
macro_rules! listing {
    ($name:ident, $lt:lifetime) => {
        $name
    };
}
#[cfg(not(feature = "alloc"))]
macro_rules! listing {
    ($name:ident, $lt:lifetime) => { $name<$lt> };
}
pub(crate) use listing;

/// Declares an enum whose variants travel as numbers.
macro_rules! numbered {
    ($(#[$meta:meta])+ $name:ident { $($(#[$doc:meta])+ $variant:ident = $number:literal,)+ }) => {
        $(#[$meta])+
        #[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, serde::Serialize, serde::Deserialize)]
        pub enum $name {
            $($(#[$doc])+ $variant = $number,)+
        }

        impl $name {
            /// Number on the wire.
            #[must_use]
            pub const fn number(self) -> u64 {
                self as u64
            }

            /// The value with this number, if there is one.
            #[must_use]
            pub const fn from_number(number: u64) -> Option<Self> {
                match number {
                    $($number => Some(Self::$variant),)+
                    _ => None,
                }
            }
        }
    };
}
pub(crate) use numbered;

/// Whether a value equals its default.
pub(crate) fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}
