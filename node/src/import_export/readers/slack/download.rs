//! Implements `--download-to`, which fetches the attached files and profile pictures of an export from Slack. The URLs
//! of files contain an access token, so no error or report may quote a URL.

use std::fs::{self, DirBuilder};
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::{env, io};

use data_encoding::HEXLOWER;
use http::header::CONTENT_TYPE;
use http::{StatusCode, Uri};
use node_storage::no_follow;
use sha2::{Digest as _, Sha256};
use tokio::runtime::{self, Runtime};

use crate::import_export::malformed::DownloadError;
use crate::import_export::readers::workspace::FileOmission;
use crate::network::outbound::{Outbound, Settings};
use crate::os::terminal;

/// Largest file that is downloaded. Slack accepts uploads of up to 1 GB.
const FILE_BYTES_MAX: usize = 1 << 30;

/// The hosts of attached files, and of the profile pictures that people have uploaded.
const FILE_HOST: &str = "files.slack.com";
const PICTURE_HOST: &str = "avatars.slack-edge.com";

/// A line of progress is printed once per this many downloads.
const PROGRESS_FILES: u64 = 20;

/// Result of a download that need not be repeated.
pub(super) enum Fetched {
    /// The file is stored at this path.
    File(PathBuf),
    /// The file cannot be downloaded, and another attempt would not help.
    Unavailable(FileOmission),
}

/// Downloads files into a directory, where a later run of the import finds them again.
pub(super) struct Downloads {
    directory: PathBuf,
    client: Arc<Outbound>,
    runtime: Runtime,
    count: u64,
    /// Whether a request for a profile picture has failed. Each further one could take a whole timeout.
    is_picture_host_down: bool,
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
            is_picture_host_down: false,
        })
    }

    /// Downloads a file, unless an earlier run has already done so. `media_type` is the type that the export states.
    pub(super) fn fetch(&mut self, url: &str, media_type: &str) -> Result<Fetched, DownloadError> {
        self.fetch_from(FILE_HOST, url, media_type)
    }

    /// Downloads a profile picture, and returns its path. Returns `None` if that fails, and an error only if the
    /// directory cannot be used. A firewall that allows only the host of files must not stop the import.
    pub(super) fn fetch_picture(&mut self, url: &str) -> Result<Option<PathBuf>, DownloadError> {
        match self.fetch_from(PICTURE_HOST, url, "") {
            Ok(Fetched::File(path)) => Ok(Some(path)),
            Ok(Fetched::Unavailable(_)) | Err(DownloadError::Status(_)) => Ok(None),
            Err(DownloadError::Request(_)) => {
                self.is_picture_host_down = true;
                Ok(None)
            }
            Err(error @ DownloadError::Io(_)) => Err(error),
        }
    }

    fn fetch_from(&mut self, host: &str, url: &str, media_type: &str) -> Result<Fetched, DownloadError> {
        // Only Slack's hosts are allowed. A forged export could otherwise make this machine fetch a URL in its own
        // network, and post the response as an attachment (server-side request forgery).
        let Some(url) = url.parse().ok().filter(|url| is_at(host, url)) else {
            return Ok(Fetched::Unavailable(FileOmission::OtherHost));
        };
        let path = self.directory.join(HEXLOWER.encode(&Sha256::digest(url.path())));
        match no_follow::open(&path) {
            Ok(_) => return Ok(Fetched::File(path)),
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            Err(error) => return Err(error.into()),
        }
        if host == PICTURE_HOST && self.is_picture_host_down {
            return Ok(Fetched::Unavailable(FileOmission::NotDownloaded));
        }

        if self.count.is_multiple_of(PROGRESS_FILES) {
            terminal::print_error(format_args!("Downloading file {}", self.count + 1));
        }
        self.count += 1;

        let partial = self.directory.join("partial");
        let mut file = no_follow::create(&partial)?;
        let download = self.client.download(url, FILE_BYTES_MAX, &mut file);
        let response = self.runtime.block_on(download).map_err(|error| DownloadError::Request(error.into()))?;

        // If the token is no longer valid, Slack redirects to its login page, or sends that page in place of the file.
        let status = response.status;
        let is_html =
            response.headers.get(CONTENT_TYPE).is_some_and(|value| value.as_bytes().starts_with(b"text/html"));
        let is_login_page = status == StatusCode::OK && is_html && media_type != "text/html";
        if status.is_redirection() || is_login_page {
            return Ok(Fetched::Unavailable(FileOmission::LoginRequired));
        }
        if status.is_server_error() || status == StatusCode::TOO_MANY_REQUESTS {
            return Err(DownloadError::Status(status));
        }
        if status != StatusCode::OK {
            return Ok(Fetched::Unavailable(FileOmission::RefusedBySlack(status)));
        }

        file.sync_all()?;
        fs::rename(partial, &path)?;
        Ok(Fetched::File(path))
    }
}

fn is_at(host: &str, url: &Uri) -> bool {
    url.scheme_str() == Some("https") && url.authority().is_some_and(|authority| authority == host)
}
