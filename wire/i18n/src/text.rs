//! The macros that mark a text for translation.

/// What a translation is looked up by.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Key<'a> {
    /// Tells apart two meanings of the same English text. It is empty for most texts.
    pub context: &'a str,
    /// The English text; of a text with plural forms, the singular.
    pub english: &'a str,
}

/// A fixed text that can be translated. [`text!`](crate::text!) creates one.
///
/// It is displayed in the installed language.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Text(pub Key<'static>);

/// Creates a [`Text`]: `text!("Cancel")`, or `text!(context: "verb", "Open")` for one of several meanings.
#[macro_export]
macro_rules! text {
    (context: $context:literal, $english:literal $(,)?) => {
        $crate::Text($crate::Key { context: $context, english: $english })
    };
    ($english:literal $(,)?) => {
        $crate::text!(context: "", $english)
    };
}

/// Translates a text, and fills in its placeholders: `tr!("{name} joined {room}.", name, room = title)`.
///
/// The values implement `Display`. The build fails unless they match the placeholders. A context comes first, as in
/// [`text!`](crate::text!).
#[macro_export]
macro_rules! tr {
    (context: $context:literal, $english:literal $(, $name:ident $(= $value:expr)?)* $(,)?) => {{
        // `concat!` keeps `format_args!` from capturing a variable that is not passed.
        _ = format_args!(concat!($english) $(, $name = "")*);
        let key = $crate::Key { context: $context, english: $english };
        $crate::translate(key, &[$((stringify!($name), &$crate::value!($name $(= $value)?))),*])
    }};
    ($english:literal $($values:tt)*) => {
        $crate::tr!(context: "", $english $($values)*)
    };
}

/// Like [`tr!`], for a text that depends on a count: `tr_plural!(size, "{count} member", "{count} members")`.
///
/// The count is a `u64`, and fills the placeholder `{count}`. The singular may leave that out.
#[macro_export]
macro_rules! tr_plural {
    ($count:expr, $singular:literal, $plural:literal $(, $name:ident $(= $value:expr)?)* $(,)?) => {{
        _ = format_args!(concat!($plural), count = "" $(, $name = "")*);
        let key = $crate::Key { context: "", english: $singular };
        $crate::translate_plural(key, $plural, $count, &[$((stringify!($name), &$crate::value!($name $(= $value)?))),*])
    }};
}

/// The value of a placeholder: the given expression, or else the variable with its name.
#[doc(hidden)]
#[macro_export]
macro_rules! value {
    ($name:ident) => {
        $name
    };
    ($name:ident = $value:expr) => {
        $value
    };
}
