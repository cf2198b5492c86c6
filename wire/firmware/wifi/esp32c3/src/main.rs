//! The sensor on an ESP32-C3, with the chip's own thermometer and the BOOT button of the usual boards.
//!
//! This program is linked by the tests, but has never run on hardware.
#![no_std]
#![no_main]

use core::fmt::Display;
use core::ops::Range;

use embassy_executor::Spawner;
use embassy_futures::join::join3;
use embassy_net::{Runner, StackResources};
use embassy_time::{Duration, Timer};
use esp_backtrace as _;
use esp_hal::gpio::{Input, InputConfig, Pull};
use esp_hal::rng::Rng;
use esp_hal::timer::timg::TimerGroup;
use esp_hal::tsens::{self, TemperatureSensor};
use esp_radio::wifi::sta::StationConfig;
use esp_radio::wifi::{self, AuthenticationMethodConfig, ControllerConfig, Interface, WifiController, WifiError};
use esp_storage::FlashStorage;
use log::{error, info, warn};
use static_cell::StaticCell;
use wifi_sensor::{Button, SOCKETS, Settings};
use wire::device::embassy::{Client, Config, Memory};

esp_bootloader_esp_idf::esp_app_desc!();

// Both lie in the partition `nvs` of espflash's default table, which nothing else uses here and which a new program leaves alone.
const SETTINGS_OFFSET: u32 = 0x9000;
const JOURNAL: Range<u32> = 0xa000..0xe000;

/// Longest text of the settings: one page of flash.
const SETTINGS_BYTES_MAX: usize = 4096;

/// Pause between two attempts to join the Wi-Fi network.
const WIFI_RETRY_DELAY: Duration = Duration::from_secs(5);

/// Transmit power in quarters of a dBm. The default of 5 dBm has little range, and some boards fail above 16 dBm.
const TRANSMIT_POWER: i8 = 15 * 4;

static BUTTON: Button = Button::new();
static RESOURCES: StaticCell<StackResources<SOCKETS>> = StaticCell::new();

#[esp_rtos::main]
async fn main(spawner: Spawner) -> ! {
    esp_println::logger::init_logger(log::LevelFilter::Info);
    let peripherals = esp_hal::init(esp_hal::Config::default().with_cpu_clock(esp_hal::clock::CpuClock::max()));
    // Only the radio's driver allocates.
    esp_alloc::heap_allocator!(#[esp_hal::ram(reclaimed)] size: 64 * 1024);
    esp_alloc::heap_allocator!(size: 36 * 1024);
    esp_rtos::start(TimerGroup::new(peripherals.TIMG0).timer0, peripherals.FROM_CPU_INTR0);

    let mut flash = FlashStorage::new(peripherals.FLASH);
    let mut settings = [0; SETTINGS_BYTES_MAX];
    flash.read(SETTINGS_OFFSET, &mut settings).expect("the settings are within the flash");
    let settings = or_stop(Settings::parse(&settings)).await;

    let station = or_stop(station(&settings).map_err(|_| "the setting `wifi` or `password` is too long")).await;
    let radio_config = ControllerConfig::default().with_initial_config(station);
    let mut radio = or_stop(WifiController::new(peripherals.WIFI, radio_config)).await;
    or_stop(radio.set_max_tx_power(TRANSMIT_POWER)).await;
    // The numbers are truly random only while the radio is on.
    let rng = Rng::new();
    let seed = u64::from(rng.random()) << u32::BITS | u64::from(rng.random());
    let resources = RESOURCES.init(StackResources::new());
    let (stack, runner) = embassy_net::new(Interface::station(), settings.network(), resources, seed);
    spawner.spawn(run_network(runner).expect("this is the only such task"));

    let mut memory: Memory = Memory::new();
    let config = Config { key: settings.key, servers: settings.servers, random: rng.random() };
    let mut client = or_stop(Client::new(stack, &config, flash, JOURNAL, &mut memory)).await;

    let thermometer = TemperatureSensor::new(peripherals.TSENS, tsens::Config::default()).expect("the defaults work");
    // The thermometer needs a few hundred microseconds to settle.
    Timer::after_millis(1).await;
    let sensor = wifi_sensor::run(&mut client, &settings, &BUTTON, || thermometer.get_temperature().to_celsius());
    let button = Input::new(peripherals.GPIO9, InputConfig::default().with_pull(Pull::Up));
    join3(stay_connected(radio), watch_button(button), sensor).await.0
}

#[embassy_executor::task]
async fn run_network(mut runner: Runner<'static, Interface>) -> ! {
    runner.run().await
}

fn station(settings: &Settings<'_>) -> Result<wifi::Config, WifiError> {
    let authentication = match settings.password {
        "" => AuthenticationMethodConfig::Open,
        password => AuthenticationMethodConfig::Wpa2Personal(password.try_into()?),
    };
    let station = StationConfig::default().with_ssid(settings.wifi.try_into()?).with_authentication(authentication);
    Ok(wifi::Config::Station(station))
}

async fn stay_connected(mut radio: WifiController<'_>) -> ! {
    loop {
        match radio.connect_async().await {
            Ok(_) => {
                info!("Wi-Fi is connected");
                // An error means that the connection has ended already.
                let _ = radio.wait_for_disconnect_async().await;
                warn!("Wi-Fi is disconnected");
            }
            Err(failure) => warn!("cannot join the Wi-Fi network; check `wifi` and `password`: {failure:?}"),
        }
        Timer::after(WIFI_RETRY_DELAY).await;
    }
}

async fn watch_button(mut pin: Input<'_>) -> ! {
    let wait_until = async |is_closed| {
        if is_closed { pin.wait_for_low().await } else { pin.wait_for_high().await }
    };
    wifi_sensor::watch_button(&BUTTON, wait_until).await
}

/// Returns the value, or repeats the error for good, so that a monitor that is attached later shows it too.
async fn or_stop<T>(result: Result<T, impl Display>) -> T {
    let failure = match result {
        Ok(value) => return value,
        Err(failure) => failure,
    };
    loop {
        error!("cannot start: {failure}");
        Timer::after_secs(5).await;
    }
}
