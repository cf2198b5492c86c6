//! What a sender says about its own post, in headers or in the query of the URL.

use chat_state::alert::Alert;
use http::HeaderMap;
use percent_encoding::percent_decode_str;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Status {
    Firing,
    Resolved,
    Pressed,
    /// Another word, or several that differ. It may announce that a known fault has become worse.
    Unknown,
}

impl Status {
    fn parse(word: &[u8]) -> Status {
        match &*word.to_ascii_lowercase() {
            b"firing" => Status::Firing,
            b"resolved" => Status::Resolved,
            b"pressed" => Status::Pressed,
            _ => Status::Unknown,
        }
    }
}

/// The headers `Alert-Key` and `Alert-Status`, or the parameters of those names in lower case. A plain `key` is often an API
/// key, which would give all faults of a sender one name.
#[derive(Debug)]
pub(crate) struct Declaration {
    /// Name of the fault, for [`Alert::firing`].
    name: Option<String>,
    status: Option<Status>,
}

impl Declaration {
    /// Reads a request's headers and its query, which is still percent-encoded. No value is an error.
    pub(crate) fn new(headers: &HeaderMap, query: &str) -> Declaration {
        // Lossy decoding would give two keys in Latin-1 the same name.
        let name = values(headers, query, "alert-key").next().map(|key| format!("key {}", key.escape_ascii()));
        let status = values(headers, query, "alert-status")
            .map(|word| Status::parse(&word))
            .reduce(|one, other| if one == other { one } else { Status::Unknown });
        Declaration { name, status }
    }

    /// What the post reports. Whatever the sender has not declared is taken from the alert that its body implies.
    pub(crate) fn alert(&self, inferred: Option<Alert>) -> Option<Alert> {
        let name = self.name.as_deref();
        let implies_recovery = inferred.as_ref().is_some_and(is_recovery);
        match self.status {
            Some(Status::Pressed | Status::Unknown) => Some(Alert::Press),
            Some(Status::Resolved) => Some(name.map_or(Alert::Recovery, Alert::recovered)),
            Some(Status::Firing) if implies_recovery => name.map(Alert::firing),
            // A monitor has one URL for both states. If its recovery counted as a repeat, its next fault would too.
            None if implies_recovery => name.map(Alert::recovered).or(inferred),
            Some(Status::Firing) | None => name.map(Alert::firing).or(inferred),
        }
    }
}

fn is_recovery(alert: &Alert) -> bool {
    match alert {
        Alert::Press => false,
        Alert::Report { firing, .. } => firing.is_empty(),
        Alert::Recovery => true,
    }
}

/// The values of a header and then those of the parameter of that name, without the blank ones.
fn values(headers: &HeaderMap, query: &str, name: &str) -> impl Iterator<Item = Vec<u8>> {
    let in_headers = headers.get_all(name).into_iter().map(|value| value.as_bytes().to_vec());
    let in_query = query
        .split('&')
        .filter_map(move |pair| pair.strip_prefix(name)?.strip_prefix('='))
        .map(|value| percent_decode_str(&value.replace('+', " ")).collect::<Vec<u8>>());
    in_headers.chain(in_query).map(|value| value.trim_ascii().to_vec()).filter(|value| !value.is_empty())
}
