//! Probe without any code of `wire`.
#![no_std]
#![no_main]

firmware::probe!(|_, _| true);
