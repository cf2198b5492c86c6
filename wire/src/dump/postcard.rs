//! Annotation of replication messages. Postcard is not self-describing, so the value is serialised a second time to
//! find the field of each byte.

use alloc::format;
use core::fmt::Display;

use serde::Serialize;
use serde::ser::{self, Impossible};

use super::{DumpRow, Rows};

/// Error for a type that replication messages do not contain, or for bytes that do not belong to the value.
#[derive(Debug, thiserror::Error)]
#[error("no replication value")]
pub(super) struct Unknown;

impl ser::Error for Unknown {
    fn custom<T: Display>(_: T) -> Self {
        Self
    }
}

impl Rows<'_> {
    /// Annotates a value without parts. Postcard writes it alone as it writes it inside another.
    fn leaf<T: Serialize + ?Sized>(&mut self, value: &T, shown: impl Display) -> Result<(), Unknown> {
        let bytes = postcard::to_vec(value).map_err(|_| Unknown)?;
        if !self.rest().starts_with(&bytes) {
            return Err(Unknown);
        }
        self.take(bytes.len(), shown);
        Ok(())
    }

    fn variant(&mut self, index: u32, variant: &str) -> Result<(), Unknown> {
        self.leaf(&index, format_args!("variant {variant}"))
    }
}

/// Beginning of the note beside a single byte, by which [`List::finish`] recognises bytes.
const BYTE: &str = "byte ";

/// Items of a list, tuple or tuple variant.
pub(super) struct List<'r, 'a> {
    rows: &'r mut Rows<'a>,
    index: usize,
    /// Index of the first item's row in `rows`.
    first: usize,
}

impl List<'_, '_> {
    fn item<T: Serialize + ?Sized>(&mut self, value: &T) -> Result<(), Unknown> {
        let index = self.index;
        self.index += 1;
        self.rows.item(index, |rows| value.serialize(rows))
    }

    /// Joins the rows of a list of bytes into one, because a checksum is one value.
    fn finish(self) -> Result<(), Unknown> {
        let rows = self.rows;
        let items = &rows.rows[self.first..];
        if self.index > 1 && items.iter().all(|row| row.value.starts_with(BYTE)) {
            let joined = DumpRow {
                start: items[0].start,
                len: items.len(),
                field: rows.field.clone(),
                value: format!("{} bytes", items.len()),
            };
            rows.rows.truncate(self.first);
            rows.rows.push(joined);
        }
        Ok(())
    }
}

/// Fields of a struct or struct variant. Postcard writes no names, so they come from the type.
pub(super) struct Fields<'r, 'a>(&'r mut Rows<'a>);

impl Fields<'_, '_> {
    fn item<T: Serialize + ?Sized>(&mut self, key: &'static str, value: &T) -> Result<(), Unknown> {
        self.0.under(key, |rows| value.serialize(rows))
    }

    fn finish(self) -> Result<(), Unknown> {
        Ok(())
    }
}

/// Implements methods that differ only in the type they take.
macro_rules! leaves {
    ($($method:ident($kind:ty))*) => {
        $(fn $method(self, value: $kind) -> Result<(), Unknown> {
            self.leaf(&value, value)
        })*
    };
}

/// Annotates the bytes of a value, which come next.
impl<'r, 'a> ser::Serializer for &'r mut Rows<'a> {
    type Ok = ();
    type Error = Unknown;
    type SerializeSeq = List<'r, 'a>;
    type SerializeTuple = List<'r, 'a>;
    type SerializeTupleStruct = List<'r, 'a>;
    type SerializeTupleVariant = List<'r, 'a>;
    type SerializeMap = Impossible<(), Unknown>;
    type SerializeStruct = Fields<'r, 'a>;
    type SerializeStructVariant = Fields<'r, 'a>;

    leaves! {
        serialize_bool(bool) serialize_char(char) serialize_f32(f32) serialize_f64(f64)
        serialize_i8(i8) serialize_i16(i16) serialize_i32(i32) serialize_i64(i64)
        serialize_u16(u16) serialize_u32(u32) serialize_u64(u64)
    }

    fn serialize_u8(self, value: u8) -> Result<(), Unknown> {
        self.leaf(&value, format_args!("{BYTE}{value}"))
    }

    fn serialize_str(self, value: &str) -> Result<(), Unknown> {
        self.leaf(value, format_args!("text {value:?}"))
    }

    fn serialize_bytes(self, value: &[u8]) -> Result<(), Unknown> {
        self.leaf(&value.len(), format_args!("{} bytes", value.len()))?;
        if !value.is_empty() {
            self.take(value.len(), "content");
        }
        Ok(())
    }

    fn serialize_none(self) -> Result<(), Unknown> {
        self.leaf(&false, "none")
    }

    fn serialize_some<T: Serialize + ?Sized>(self, value: &T) -> Result<(), Unknown> {
        self.leaf(&true, "some")?;
        value.serialize(self)
    }

    fn serialize_unit(self) -> Result<(), Unknown> {
        Ok(())
    }

    fn serialize_unit_struct(self, _: &'static str) -> Result<(), Unknown> {
        Ok(())
    }

    fn serialize_unit_variant(self, _: &'static str, index: u32, variant: &'static str) -> Result<(), Unknown> {
        self.variant(index, variant)
    }

    fn serialize_newtype_struct<T: Serialize + ?Sized>(self, _: &'static str, value: &T) -> Result<(), Unknown> {
        value.serialize(self)
    }

    fn serialize_newtype_variant<T: Serialize + ?Sized>(
        self,
        _: &'static str,
        index: u32,
        variant: &'static str,
        value: &T,
    ) -> Result<(), Unknown> {
        self.variant(index, variant)?;
        value.serialize(self)
    }

    fn serialize_seq(self, len: Option<usize>) -> Result<Self::SerializeSeq, Unknown> {
        let len = len.ok_or(Unknown)?;
        self.leaf(&len, format_args!("list of {len}"))?;
        self.serialize_tuple(len)
    }

    fn serialize_tuple(self, _: usize) -> Result<Self::SerializeTuple, Unknown> {
        let first = self.rows.len();
        Ok(List { rows: self, index: 0, first })
    }

    fn serialize_tuple_struct(self, _: &'static str, len: usize) -> Result<Self::SerializeTupleStruct, Unknown> {
        self.serialize_tuple(len)
    }

    fn serialize_tuple_variant(
        self,
        _: &'static str,
        index: u32,
        variant: &'static str,
        len: usize,
    ) -> Result<Self::SerializeTupleVariant, Unknown> {
        self.variant(index, variant)?;
        self.serialize_tuple(len)
    }

    fn serialize_map(self, _: Option<usize>) -> Result<Self::SerializeMap, Unknown> {
        Err(Unknown)
    }

    fn serialize_struct(self, _: &'static str, _: usize) -> Result<Self::SerializeStruct, Unknown> {
        Ok(Fields(self))
    }

    fn serialize_struct_variant(
        self,
        _: &'static str,
        index: u32,
        variant: &'static str,
        _: usize,
    ) -> Result<Self::SerializeStructVariant, Unknown> {
        self.variant(index, variant)?;
        Ok(Fields(self))
    }

    fn is_human_readable(&self) -> bool {
        false
    }
}

/// Implements serde's containers, except maps, by the methods of [`List`] and [`Fields`].
macro_rules! containers {
    ($($container:ident::$method:ident($($key:ident)?) for $own:ident;)*) => {
        $(impl ser::$container for $own<'_, '_> {
            type Ok = ();
            type Error = Unknown;

            fn $method<T: Serialize + ?Sized>(
                &mut self,
                $($key: &'static str,)?
                value: &T,
            ) -> Result<(), Unknown> {
                self.item($($key,)? value)
            }

            fn end(self) -> Result<(), Unknown> {
                self.finish()
            }
        })*
    };
}

containers! {
    SerializeSeq::serialize_element() for List;
    SerializeTuple::serialize_element() for List;
    SerializeTupleStruct::serialize_field() for List;
    SerializeTupleVariant::serialize_field() for List;
    SerializeStruct::serialize_field(key) for Fields;
    SerializeStructVariant::serialize_field(key) for Fields;
}
