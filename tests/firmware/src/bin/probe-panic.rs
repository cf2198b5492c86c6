//! Probe with one index that may be out of range. The search for panics has to find it.
#![no_std]
#![no_main]

firmware::probe!(|script, _| script[100] > 0);
