//! The groups of tests, by what they need from the machine.

use std::num::NonZero;
use std::{fmt, thread};

use anyhow::Result;
use clap::ValueEnum;
use clap::builder::PossibleValue;

use crate::set_up::{BOT_EXTRAS, BOT_PACKAGE, GRPC_PACKAGES, boards, python, try_conda};
use crate::system::{ACCESSIBILITY, DESKTOP, MACHINES, SCREEN, THIRD_PARTY, WINE};
use crate::{previous_release, sim, web};

/// A test is in the suite that it names with `#[ignore = "SUITE"]`, or else in that of its crate.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, ValueEnum)]
pub(super) enum Suite {
    /// Unit tests, goldens, legacy transcripts, and real servers with `chat`
    Core,
    /// Slow tests that go through every fsync, every dialect or every line
    Exhaustive,
    /// The desktop client on a virtual display
    Desktop,
    /// The clients for Windows, under Wine
    Wine,
    /// Microcontrollers in QEMU, and boards on a simulated network
    Firmware,
    /// Servers on separate networks and on small disks
    Namespaces,
    /// Python clients, Prometheus and other programs
    ThirdParty,
    /// DoS attacks, chaos, power loss, full links and short benchmarks
    Load,
    /// Everyday use of the browser client, in Chromium and Firefox
    Browser,
    /// All other features of the browser client, with real CAs, proxies, directories and push services
    BrowserExtended,
    /// Whole clusters in the deterministic simulator: its regression plans
    Simulator,
    /// The simulator and the randomised tests of core, with seeds that change with each commit
    FreshSeeds,
    /// An upgrade from the previous release, and its servers and clients beside this build
    Compatibility,
}

impl Suite {
    /// Crates that are built only for this suite. All others belong to [`Suite::Core`].
    pub(super) fn crates(self) -> &'static [&'static str] {
        match self {
            Self::Desktop | Self::Wine => &["client-fltk", "desktop"],
            Self::ThirdParty => &["po", "proto-generate"],
            Self::Load => &["bench", "chaos", "dos"],
            Self::Simulator => &["sim"],
            Self::Core
            | Self::Exhaustive
            | Self::FreshSeeds
            | Self::Firmware
            | Self::Namespaces
            | Self::Browser
            | Self::BrowserExtended
            | Self::Compatibility => &[],
        }
    }

    pub(super) fn of_crate(name: &str) -> Self {
        Self::value_variants().iter().copied().find(|suite| suite.crates().contains(&name)).unwrap_or(Self::Core)
    }

    /// Environment variables for the suite's tests.
    pub(super) fn env(self) -> Vec<(&'static str, String)> {
        if self != Self::FreshSeeds {
            return Vec::new();
        }
        let seed = sim::fresh_seed().to_string();
        vec![("PROPTEST_RNG_SEED", seed.clone()), ("SAMIRA_TEST_SEED", seed), ("SAMIRA_TEST_SEEDS", "1000".to_owned())]
    }

    /// Installs what the suite needs.
    ///
    /// # Errors
    /// When something is missing and cannot be installed. The error says how to get it.
    pub(super) fn prepare(self) -> Result<()> {
        match self {
            Self::Core | Self::Exhaustive | Self::FreshSeeds | Self::Simulator => Ok(()),
            Self::Desktop => [DESKTOP, SCREEN, ACCESSIBILITY, MACHINES].iter().try_for_each(|needs| needs.require()),
            Self::Wine => {
                Self::Desktop.prepare().and_then(|()| WINE.require()).and_then(|()| crate::windows::build_for_wine())
            }
            Self::Firmware => boards().and_then(|()| rig::firmware::build_examples()),
            Self::Namespaces | Self::Load => MACHINES.require(),
            Self::ThirdParty => {
                THIRD_PARTY.require()?;
                // That of Debian 12 cannot verify certificates.
                try_conda("micropython");
                // Debian 12 lacks it.
                try_conda("grpcurl");
                python(&[&GRPC_PACKAGES[..], &BOT_EXTRAS, &[BOT_PACKAGE]].concat()).map(drop)
            }
            Self::Browser => web::prepare_everyday_tests(),
            Self::BrowserExtended => web::prepare_tests(),
            Self::Compatibility => previous_release::prepare(),
        }
    }

    /// Number of tests that run at once.
    pub(super) fn jobs(self) -> usize {
        // Each load test saturates the machine. Most others wait for timeouts, so a small machine runs more than it has cores.
        if self == Self::Load { 1 } else { thread::available_parallelism().map_or(1, NonZero::get).max(5) }
    }

    pub(super) fn description(self) -> String {
        self.value().get_help().expect("every suite has a docstring").to_string()
    }

    fn value(self) -> PossibleValue {
        self.to_possible_value().expect("no suite is hidden")
    }
}

impl fmt::Display for Suite {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.value().get_name())
    }
}
