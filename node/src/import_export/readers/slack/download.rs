//! `--download-to`: fetches the files of an export from Slack. Their URLs hold a token, so no message may quote one.

use std::fs::{self, DirBuilder, File};
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::{env, io};

use data_encoding::HEXLOWER;
use http::header::CONTENT_TYPE;
use http::{StatusCode, Uri};
use sha2::{Digest as _, Sha256};
use tokio::runtime::{self, Runtime};

use crate::network::outbound::{Outbound, Settings};
use crate::os::terminal;

/// Slack accepts files of up to 1 GB.
const FILE_BYTES_MAX: usize = 1 << 30;

/// Downloads between two lines of progress.
const PROGRESS_FILES: u64 = 20;

pub(super) enum Failure {
    /// Slack will not hand out this file.
    Permanent(String),
    /// Another run may get it.
    Transient(String),
}

pub(super) struct Downloads {
    directory: PathBuf,
    client: Arc<Outbound>,
    runtime: Runtime,
    count: u64,
}

impl Downloads {
    pub(super) fn new(directory: &Path) -> io::Result<Downloads> {
        DirBuilder::new().recursive(true).mode(0o700).create(directory)?;
        let proxy = env::var("https_proxy").or_else(|_| env::var("HTTPS_PROXY")).ok();
        let runtime = runtime::Builder::new_current_thread().enable_all().build()?;
        Ok(Downloads {
            directory: directory.to_owned(),
            client: Outbound::new(Settings { ca: None, proxy }),
            runtime,
            count: 0,
        })
    }

    /// Downloads a file, unless an earlier run has.
    pub(super) fn fetch(&mut self, url: &str, media_type: &str) -> Result<PathBuf, Failure> {
        // Otherwise an archive could make this machine fetch from its own network, and post the answer.
        let is_slack =
            |url: &Uri| url.scheme_str() == Some("https") && url.authority().is_some_and(|it| it == "files.slack.com");
        let url = url.parse().ok().filter(is_slack).ok_or(Failure::Permanent("it is not at files.slack.com".into()))?;
        let path = self.directory.join(HEXLOWER.encode(&Sha256::digest(url.path())));
        if path.is_file() {
            return Ok(path);
        }
        if self.count.is_multiple_of(PROGRESS_FILES) {
            terminal::print_error(format_args!("Downloading file {}", self.count + 1));
        }
        self.count += 1;
        let partial = self.directory.join("partial");
        let failed = |error: io::Error| Failure::Transient(error.to_string());
        let mut file = File::create(&partial).map_err(failed)?;
        let head = self
            .runtime
            .block_on(self.client.download(url, FILE_BYTES_MAX, &mut file))
            .map_err(|error| Failure::Transient(error.to_string()))?;
        let is_page = head.headers.get(CONTENT_TYPE).is_some_and(|it| it.as_bytes().starts_with(b"text/html"));
        if head.status.is_redirection() || head.status == StatusCode::OK && is_page && media_type != "text/html" {
            return Err(Failure::Permanent("Slack asks for a login; make a new export, which has new tokens".into()));
        }
        if head.status != StatusCode::OK {
            let is_transient = head.status.is_server_error() || head.status == StatusCode::TOO_MANY_REQUESTS;
            let failure = if is_transient { Failure::Transient } else { Failure::Permanent };
            return Err(failure(format!("Slack answers {}", head.status)));
        }
        file.sync_all().and_then(|()| fs::rename(partial, &path)).map_err(failed).map(|()| path)
    }
}
