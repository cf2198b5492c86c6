//! Access to memory-mapped registers.

/// Address of a register of 32 bits, from the chip's data sheet.
pub(crate) struct Register(pub(crate) usize);

impl Register {
    pub(crate) fn get(&self) -> u32 {
        // SAFETY: this crate makes values only of addresses at which its chip has a register.
        unsafe { (self.0 as *const u32).read_volatile() }
    }

    pub(crate) fn set(&self, value: u32) {
        // SAFETY: as in `get`, and none of these registers writes to memory.
        unsafe { (self.0 as *mut u32).write_volatile(value) }
    }
}
