//! The checksum of serial link packets and of records in flash.

use crc::{CRC_32_ISO_HDLC, Crc, NoTable};

/// The CRC-32 of Ethernet and zlib. A table would be faster, and take a kilobyte of flash.
pub(crate) const CRC_32: Crc<u32, NoTable> = Crc::<u32, NoTable>::new(&CRC_32_ISO_HDLC);
