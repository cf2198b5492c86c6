//! Owned twins of the contents of messages, for clients that keep them after their frame is gone.
//!
//! `Name<'a> as OwnedName` in a declaration generates the twin and the conversions in both directions. Its fields have the
//! same names, with `String` for `&str`, `Vec` for a list, and the twin for another content. It serializes every field,
//! so it also works with formats that do not describe themselves.

use alloc::string::String;
use alloc::vec::Vec;

/// A type in a message that has an owned twin.
pub trait Twin<'a> {
    /// The twin.
    type Owned;
    /// Copies the value out of its frame.
    fn to_twin(&self) -> Self::Owned;
    /// Borrows the value from its twin.
    fn from_twin(owned: &'a Self::Owned) -> Self;
}

/// Names the type of a twin's field, by the index of its key. The twin itself cannot, because it declares no `'a`.
///
/// A projection through `for<'a> fn(&'a ()) -> T<'a>` is shorter, but crashes rustc 1.95 in release builds.
pub trait Field<'a, const KEY: u16> {
    /// The type.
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

/// Declares the twin of a content, if it has one. `$then` completes each new twin.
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
                /// The content as a message holds it.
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
