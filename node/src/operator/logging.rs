//! Logging to standard error. `SAMIRA_LOG_FILTER`, or else `RUST_LOG`, sets the filter: a level, followed by per-module
//! levels, like `info,node_consensus::quic=debug`.

use std::sync::OnceLock;

use command_line::variables;
use tracing::Subscriber;
use tracing_subscriber::filter::{LevelFilter, ParseError, Targets};
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::util::SubscriberInitExt;
use tracing_subscriber::{Layer, reload};

use crate::config::args::{LOG_FILTER, LogFormat};
use crate::os::terminal;

/// Default filter. openraft is off because it logs every unreachable peer several times a second at `error`, and h2
/// warns about every client mistake. The node itself logs what matters: links, leaders, members and fatal errors.
const DEFAULT_FILTER: &str = "info,openraft=off,quinn=warn,quinn_proto=warn,rustls=warn,h2=error";

/// Starts logging. Must be called once, before the first log line.
pub fn start(format: LogFormat) {
    let chosen = variables::read(LOG_FILTER).or_else(|| variables::read("RUST_LOG"));
    let (filter, error) = filter(chosen.as_deref());
    let stderr = terminal::make_non_blocking();
    let logs = tracing_subscriber::fmt()
        .with_max_level(LevelFilter::TRACE)
        .with_writer(move || stderr.clone())
        // Internal errors would bypass the queue, and panic if standard error is closed.
        .log_internal_errors(false);
    match format {
        LogFormat::Pretty => {
            let is_terminal = std::io::IsTerminal::is_terminal(&std::io::stderr());
            let no_color = std::env::var_os("NO_COLOR").is_some_and(|value| !value.is_empty());
            logs.with_ansi(is_terminal && !no_color).finish().with(changeable(filter)).init();
        }
        LogFormat::Json => logs.json().finish().with(changeable(filter)).init(),
    }
    if let Some(error) = error {
        tracing::warn!(%error, "the filter in SAMIRA_LOG_FILTER or RUST_LOG was ignored; write it like info,node_consensus::quic=debug");
    }
}

/// Function that replaces the filter of the logs. Logging belongs to the whole process, and so does this.
static CHANGE: OnceLock<Change> = OnceLock::new();

type Change = Box<dyn Fn(Targets) -> Result<(), reload::Error> + Send + Sync>;

fn changeable<S: Subscriber>(filter: Targets) -> reload::Layer<Targets, S>
where
    Targets: Layer<S>,
{
    let (layer, handle) = reload::Layer::new(filter);
    // Logging starts once.
    let _ = CHANGE.set(Box::new(move |filter| handle.reload(filter)));
    layer
}

/// Why the log filter was not replaced.
#[derive(Debug, thiserror::Error)]
pub enum FilterError {
    /// A part of the filter that names no module is not a level.
    #[error("{word:?} is not a log level: choose error, warn, info, debug, trace, off or default")]
    UnknownLevel {
        /// The part of the filter that should be a level.
        word: String,
    },
    /// The filter does not have the syntax of [`Targets`].
    #[error("{0}; write it like info,node_consensus::quic=debug")]
    Syntax(ParseError),
    /// [`start`] has not been called in this process.
    #[error("logging is not initialized")]
    NotStarted,
    /// The `tracing` subscriber did not accept the new filter.
    #[error(transparent)]
    Reload(#[from] reload::Error),
}

/// Replaces the filter of the logs. The word `default` restores [`DEFAULT_FILTER`].
///
/// # Errors
/// See [`FilterError`]. The previous filter stays in force.
pub fn choose(filter: &str) -> Result<(), FilterError> {
    let filter = if filter == "default" { DEFAULT_FILTER } else { filter };
    // `Targets` would take a misspelt level for the name of a module, and hide the logs of all other modules.
    if let Some(word) = filter.split(',').find(|part| !part.contains('=') && part.parse::<LevelFilter>().is_err()) {
        return Err(FilterError::UnknownLevel { word: word.to_owned() });
    }
    let filter = filter.parse::<Targets>().map_err(FilterError::Syntax)?;
    let change = CHANGE.get().ok_or(FilterError::NotStarted)?;
    Ok(change(filter)?)
}

/// Parses the `chosen` filter. If it is invalid, returns the default and the error.
fn filter(chosen: Option<&str>) -> (Targets, Option<ParseError>) {
    let default = || DEFAULT_FILTER.parse().expect("the default is a filter");
    match chosen.map(str::parse) {
        Some(Ok(filter)) => (filter, None),
        Some(Err(error)) => (default(), Some(error)),
        None => (default(), None),
    }
}

#[cfg(test)]
mod tests {
    use tracing::Level;

    use super::*;

    #[test]
    fn invalid_filter_is_reported_and_ignored() {
        let (filter_by_default, error) = filter(None);
        assert!(error.is_none());
        assert!(filter_by_default.would_enable("node_consensus::quic", &Level::INFO));
        assert!(!filter_by_default.would_enable("node_consensus::quic", &Level::DEBUG));
        let (chosen, error) = filter(Some("warn,node_consensus::quic=debug"));
        assert!(error.is_none());
        assert!(
            chosen.would_enable("node_consensus::quic::peer", &Level::DEBUG)
                && !chosen.would_enable("node", &Level::INFO)
        );
        let (used, error) = filter(Some("loud"));
        assert!(error.is_none() && used.would_enable("loud", &Level::TRACE), "a module alone is a filter");
        let (used, error) = filter(Some("node=loud"));
        assert!(error.is_some());
        assert_eq!(used, filter_by_default);
    }
}
