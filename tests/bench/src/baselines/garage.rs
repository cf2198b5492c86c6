//! Baseline: three Garage servers that keep three copies, and fsync two before they acknowledge. A file is one `PutObject`
//! by curl, whose payload is not signed.

use std::fs;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;

use anyhow::{Result, ensure};

use super::{Servers, find_program, free_addresses};

const KEY_ID: &str = "GK000000000000000000000000";

/// Both the secret of the key and that of the cluster.
const SECRET: &str = "0000000000000000000000000000000000000000000000000000000000000000";

pub(crate) struct Garage {
    servers: Servers,
    api: SocketAddr,
}

/// Path of the server's program, if it is installed.
pub(crate) fn program() -> Result<PathBuf> {
    find_program("garage", &[])
}

fn output(command: &mut Command) -> Result<String> {
    let output = command.output()?;
    ensure!(output.status.success(), "{command:?}: {}", String::from_utf8_lossy(&output.stderr));
    Ok(String::from_utf8(output.stdout)?.trim().to_owned())
}

impl Garage {
    pub(crate) fn start() -> Result<Garage> {
        let (mut servers, addresses, program) = (Servers::new()?, free_addresses::<6>()?, program()?);
        let dir = servers.dir().to_owned();
        let garage = |server: usize, words: &str| {
            let mut command = Command::new(&program);
            command.current_dir(&dir).args(["-c", &format!("{server}.toml")]).args(words.split(' '));
            command
        };
        for (server, [api, rpc]) in addresses.as_chunks().0.iter().enumerate() {
            let config = format!(
                "metadata_dir = 'meta{server}'\ndata_dir = 'data{server}'\nreplication_factor = 3\ndata_fsync = true\n\
                 metadata_fsync = true\ncompression_level = 'none'\nrpc_bind_addr = '{rpc}'\nrpc_public_addr = '{rpc}'\n\
                 rpc_secret = '{SECRET}'\n[s3_api]\ns3_region = 'garage'\napi_bind_addr = '{api}'\n"
            );
            fs::write(dir.join(format!("{server}.toml")), config)?;
            servers.start(&mut garage(server, "server"))?;
        }
        let mut run = |server, words: &str| servers.wait_for(words, || output(&mut garage(server, words)));
        for server in 0..3 {
            let id = run(server, "node id -q")?;
            if server > 0 {
                run(0, &format!("node connect {id}"))?;
            }
            run(0, &format!("layout assign -z zone{server} -c 100G {}", &id[..16]))?;
        }
        let import = format!("key import --yes {KEY_ID} {SECRET}");
        let allow = format!("bucket allow --read --write files --key {KEY_ID}");
        for words in ["layout apply --version 1", "bucket create files", &import, &allow] {
            run(0, words)?;
        }
        Ok(Garage { servers, api: addresses[0] })
    }

    /// Stores `bytes` under a new name, and returns the time from the connection to the acknowledgement.
    pub(crate) fn put(&self, name: u64, bytes: &[u8]) -> Result<Duration> {
        let source = self.servers.dir().join("source");
        fs::write(&source, bytes)?;
        fs::File::open(&source)?.sync_all()?;
        let mut curl = Command::new("curl");
        curl.args(["--silent", "--show-error", "--fail", "--noproxy", "*", "--write-out", "%{time_total}"]);
        curl.args(["--aws-sigv4", "aws:amz:garage:s3", "--user", &format!("{KEY_ID}:{SECRET}")]);
        curl.args(["--header", "x-amz-content-sha256: UNSIGNED-PAYLOAD", "--upload-file"]);
        let seconds = output(curl.arg(source).arg(format!("http://{}/files/{name}", self.api)))?;
        Ok(Duration::from_secs_f64(seconds.parse()?))
    }
}
