//! Size probe with a possible out-of-bounds index, which the check for panics must detect.
#![no_std]
#![no_main]

firmware::probe!(|script, _| script[100] > 0);
