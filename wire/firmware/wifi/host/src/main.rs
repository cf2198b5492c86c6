//! The sensor as a Linux program. A TAP device is its radio, a file its flash, and the Enter key its button.

mod contact;
mod flash;

use std::{env, fs, process};

use anyhow::{Context, Result, bail};
// It is needed only for its feature `std`, which provides the locks.
use critical_section as _;
use embassy_executor::Spawner;
use embassy_futures::join::join;
use embassy_net::{Runner, StackResources};
use embassy_net_tuntap::TunTapDevice;
use wifi_sensor::{Button, SOCKETS, Settings};
use wire::device::embassy::{Client, Config, Memory};

use self::flash::FileFlash;

/// What the thermometer shows on a machine that has none, such as a virtual one.
const ROOM_TEMPERATURE: f32 = 21.0;

static BUTTON: Button = Button::new();

#[embassy_executor::main]
async fn main(spawner: Spawner) {
    env_logger::Builder::from_env(env_logger::Env::new().default_filter_or("info")).format_target(false).init();
    let Err(error) = run(spawner).await;
    eprintln!("error: {error:#}");
    process::exit(1);
}

#[embassy_executor::task]
async fn run_network(mut runner: Runner<'static, TunTapDevice>) -> ! {
    runner.run().await
}

#[expect(clippy::disallowed_methods, reason = "the system stands in for the random number generator of the chip")]
async fn run(spawner: Spawner) -> Result<!> {
    let arguments = Vec::from_iter(env::args().skip(1));
    let [tap, settings, flash] = &arguments[..] else {
        bail!("usage: sensor-host TAP_DEVICE SETTINGS_FILE FLASH_FILE")
    };
    let settings = fs::read(settings).with_context(|| format!("cannot read {settings}"))?;
    let settings = Settings::parse(&settings)?;
    let flash = FileFlash::open(flash).with_context(|| format!("cannot open {flash}"))?;

    let mut driver = TunTapDevice::new(tap).with_context(|| format!("cannot open the TAP device {tap}"))?;
    // A locally administered address, which differs between boards and stays the same across resets.
    let [_, _, _, rest @ ..] = settings.key.device.to_be_bytes();
    let mut hardware_address = [0x02; 6];
    hardware_address[1..].copy_from_slice(&rest);
    driver.set_hardware_address(hardware_address);
    let resources = Box::leak(Box::new(StackResources::<SOCKETS>::new()));
    let (stack, runner) = embassy_net::new(driver, settings.network(), resources, getrandom::u64()?);
    spawner.spawn(run_network(runner).expect("this is the only such task"));

    let mut memory: Memory = Memory::new();
    let config = Config { key: settings.key, servers: settings.servers, random: getrandom::u32()? };
    let mut client = Client::new(stack, &config, flash, 0..FileFlash::BYTES, &mut memory)?;

    let sensor = wifi_sensor::run(&mut client, &settings, &BUTTON, temperature);
    join(contact::watch(&BUTTON), sensor).await.0
}

/// The temperature of this machine's first sensor, in degrees Celsius.
fn temperature() -> f32 {
    let millidegrees = fs::read_to_string("/sys/class/thermal/thermal_zone0/temp").unwrap_or_default();
    millidegrees.trim().parse().map_or(ROOM_TEMPERATURE, |millidegrees: f32| millidegrees / 1000.0)
}
