//! The link with which the program is started, by the user or by another program.

use std::fmt;
use std::str::FromStr;

use client_core::app::Route;
use client_core::link::Link;

#[derive(Debug, Clone)]
pub(crate) enum LinkArgument {
    /// A client link, an invitation or a reset link.
    Cluster(Link),
    /// The URL of a conversation or of a message, from "Copy link".
    Place(String),
}

impl FromStr for LinkArgument {
    type Err = <Link as FromStr>::Err;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let text = text.trim();
        match text.split_once("/?") {
            Some((_, query)) if Route::parse(query).place.is_some() => Ok(Self::Place(text.to_owned())),
            _ => text.parse().map(Self::Cluster),
        }
    }
}

impl fmt::Display for LinkArgument {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Cluster(link) => link.fmt(f),
            Self::Place(url) => f.write_str(url),
        }
    }
}
