//! Owned versions of message types, called twins. A decoded message borrows its text from the frame, so a client that
//! keeps the message after the frame is gone converts it to its twin.
//!
//! Declaring a message type as `Name<'a> as OwnedName` generates the twin and the conversions in both directions. The
//! twin has the same fields, with `String` in place of `&str`, `Vec` in place of a list, and the twin in place of a
//! nested message type. A twin serializes every field, even one with a default value, so it also works with formats
//! such as postcard that are not self-describing.

use alloc::string::String;
use alloc::vec::Vec;

/// A field type of a message that can be converted to an owned type and back.
pub trait Twin<'a> {
    /// The owned version of this type, such as `String` for `&str`.
    type Owned;
    /// Copies the value, so that the copy no longer borrows from the frame.
    fn to_twin(&self) -> Self::Owned;
    /// Makes a value that borrows its text from the owned version.
    fn from_twin(owned: &'a Self::Owned) -> Self;
}

/// Gives the owned type of one field of a twin. `KEY` is the number of the field's name in [`crate::samira2::keys`].
///
/// The twin cannot write `<T as Twin<'a>>::Owned` for its field, because the twin has no lifetime `'a`. The
/// implementations of this trait declare that lifetime instead.
///
/// A projection through `for<'a> fn(&'a ()) -> T<'a>` would be shorter, but it crashes rustc 1.95 in release builds.
pub trait Field<'a, const KEY: u16> {
    /// The owned type of the field.
    type Owned;
}

impl<'a> Twin<'a> for u64 {
    type Owned = u64;
    fn to_twin(&self) -> u64 {
        *self
    }
    fn from_twin(owned: &'a u64) -> Self {
        *owned
    }
}

impl<'a> Twin<'a> for bool {
    type Owned = bool;
    fn to_twin(&self) -> bool {
        *self
    }
    fn from_twin(owned: &'a bool) -> Self {
        *owned
    }
}

impl<'a> Twin<'a> for &'a str {
    type Owned = String;
    fn to_twin(&self) -> String {
        String::from(*self)
    }
    fn from_twin(owned: &'a String) -> Self {
        owned
    }
}

impl<'a, T: Twin<'a>> Twin<'a> for Option<T> {
    type Owned = Option<T::Owned>;
    fn to_twin(&self) -> Option<T::Owned> {
        self.as_ref().map(T::to_twin)
    }
    fn from_twin(owned: &'a Option<T::Owned>) -> Self {
        owned.as_ref().map(T::from_twin)
    }
}

impl<'a, T: Twin<'a>> Twin<'a> for Vec<T> {
    type Owned = Vec<T::Owned>;
    fn to_twin(&self) -> Vec<T::Owned> {
        self.iter().map(T::to_twin).collect()
    }
    fn from_twin(owned: &'a Vec<T::Owned>) -> Self {
        owned.iter().map(T::from_twin).collect()
    }
}

/// Declares the owned twin of a message type, if the declaration names one. The optional method `$then` post-processes
/// each new twin, for example to fill in a default.
macro_rules! twin {
    ([] $($rest:tt)*) => {};
    ([$owned:ident $($then:ident)?] $name:ident $(<$lt:lifetime>)? { $($(#[$doc:meta])+ $field:ident: $type:ty,)* }) => {
        #[doc = concat!("[Owned twin](crate::v2::owned) of [`", stringify!($name), "`].")]
        #[derive(Clone, PartialEq, Eq, Default, serde::Serialize, serde::Deserialize)]
        #[serde(default)]
        pub struct $owned {
            $($(#[$doc])+ pub $field:
                <$owned as $crate::v2::owned::Field<'static, { $crate::samira2::keys::of(stringify!($field)) }>>::Owned,)*
        }

        const _: () = {
            use $crate::v2::owned::{Field, Twin};

            $(impl<'a> Field<'a, { $crate::samira2::keys::of(stringify!($field)) }> for $owned {
                type Owned = <$type as Twin<'a>>::Owned;
            })*

            impl<'a> Twin<'a> for $name $(<$lt>)? {
                type Owned = $owned;
                fn to_twin(&self) -> $owned {
                    $owned { $($field: self.$field.to_twin(),)* } $(.$then())?
                }
                fn from_twin(owned: &'a $owned) -> Self {
                    Self { $($field: Twin::from_twin(&owned.$field),)* }
                }
            }

            impl $(<$lt>)? From<&$name $(<$lt>)?> for $owned {
                fn from(content: &$name $(<$lt>)?) -> Self {
                    content.to_twin()
                }
            }

            impl $owned {
                /// Borrows this value as the type that is encoded on the wire.
                #[must_use]
                pub fn wire $(<$lt>)? (& $($lt)? self) -> $name $(<$lt>)? {
                    Twin::from_twin(self)
                }
            }

            impl core::fmt::Debug for $owned {
                fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
                    core::fmt::Debug::fmt(&self.wire(), f)
                }
            }
        };
    };
}
pub(crate) use twin;
