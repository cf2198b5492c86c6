//! Baseline: a three-member etcd cluster. A message is one `Put` under a new key.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::process::Command;

use anyhow::{Result, bail};
use tonic::client::Grpc;
use tonic::codegen::http::uri::PathAndQuery;
use tonic::transport::Channel;
use tonic_prost::ProstCodec;

use super::{Servers, find_program, free_addresses, spread};
use crate::closed_loop::{LoadRow, Plan};
use crate::{TEXT_BYTES, grpc_loop};

// These messages have only the fields of etcd's `rpc.proto` that are needed here.

#[derive(prost::Message)]
struct PutRequest {
    #[prost(string, tag = "1")]
    key: String,
    #[prost(bytes, tag = "2")]
    value: Vec<u8>,
}

#[derive(prost::Message)]
struct StatusResponse {
    #[prost(message, optional, tag = "1")]
    header: Option<ResponseHeader>,
    #[prost(uint64, tag = "4")]
    leader: u64,
}

#[derive(prost::Message)]
struct ResponseHeader {
    #[prost(uint64, tag = "2")]
    member_id: u64,
}

/// Path of the server's program, if it is installed.
pub(crate) fn program() -> Result<PathBuf> {
    find_program("etcd", &[])
}

/// Starts a cluster, and measures one plan after the other.
pub(crate) fn measure(plans: &[Plan]) -> Result<Vec<LoadRow>> {
    let (mut servers, addresses) = (Servers::new()?, free_addresses::<6>()?);
    let (for_clients, for_members) = addresses.split_at(3);
    let members: Vec<_> = for_members.iter().enumerate().map(|(n, address)| format!("n{n}=http://{address}")).collect();
    for (n, (for_clients, for_members)) in for_clients.iter().zip(for_members).enumerate() {
        let mut command = Command::new(program()?);
        command.arg(format!("--name=n{n}")).arg(format!("--initial-cluster={}", members.join(",")));
        command.args(["listen", "advertise"].map(|verb| format!("--{verb}-client-urls=http://{for_clients}")));
        command.args(["listen", "initial-advertise"].map(|verb| format!("--{verb}-peer-urls=http://{for_members}")));
        servers.start(&mut command)?;
    }
    let leader = servers.wait_for("a leader of etcd", || harness::runtime().block_on(leader(for_clients)))?;
    let load = |(round, &plan)| grpc_loop::block_on(load(&servers, leader, round, spread(plan)));
    plans.iter().enumerate().map(load).collect()
}

/// Address of the leader, once all members answer.
async fn leader(members: &[SocketAddr]) -> Result<SocketAddr> {
    let mut leaders = Vec::new();
    for &address in members {
        let channel = grpc_loop::connect(address).await?;
        let status: StatusResponse = call(channel, "/etcdserverpb.Maintenance/Status", ()).await?;
        leaders.extend(status.header.filter(|header| header.member_id == status.leader).map(|_| address));
    }
    let [leader] = leaders[..] else { bail!("{} members lead", leaders.len()) };
    Ok(leader)
}

/// Measures one plan. The keys of each `round` are new ones.
async fn load(servers: &Servers, leader: SocketAddr, round: usize, plan: Plan) -> Result<LoadRow> {
    let mut producers = Vec::new();
    for _ in 0..plan.connections {
        let channel = grpc_loop::connect(leader).await?;
        for _ in 0..plan.window {
            let (channel, producer) = (channel.clone(), producers.len());
            producers.push(async move |number: usize| {
                let put = PutRequest { key: format!("{round}/{producer}/{number}"), value: vec![b'x'; TEXT_BYTES] };
                call::<_, ()>(channel.clone(), "/etcdserverpb.KV/Put", put).await
            });
        }
    }
    grpc_loop::drive(producers, || servers.meter(), plan).await
}

async fn call<Q, A>(channel: Channel, path: &'static str, request: Q) -> Result<A>
where
    Q: prost::Message + 'static,
    A: prost::Message + Default + 'static,
{
    let mut client = Grpc::new(channel);
    client.ready().await?;
    let reply = client.unary(tonic::Request::new(request), PathAndQuery::from_static(path), ProstCodec::default());
    Ok(reply.await?.into_inner())
}
