//! Baseline size probe, without any code from `wire`.
#![no_std]
#![no_main]

firmware::probe!(|_, _| true);
