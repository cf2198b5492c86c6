//! The requests `push` and `set_push`. Events for connected clients are in [`super::fan_out`].

use chat_state::features::SetPush;
use chat_state::op::EncodedOp;
use chat_state::push::Subscription;
use wire::v2::{Code, Reply, reply, request};

use super::answer;
use super::rejection::Rejection;
use super::requester::{Done, Requester};
use crate::push;
use crate::service::auth::codes::random_code;
use crate::service::backend::{Backend, Cluster, Read};

/// Units of the request rate that a test takes. By default that allows two at once, and then one every five seconds.
const TEST_UNITS: u32 = 500;

#[derive(Debug)]
pub(super) enum PushJob {
    Show {
        sends_test: bool,
    },
    /// For ntfy, the node fills the endpoint in.
    Set(Option<Subscription>),
}

impl PushJob {
    pub(super) fn set(request: &request::SetPush<'_>) -> Result<PushJob, Rejection> {
        let &request::SetPush { endpoint, p256dh, auth, ntfy, paused, silent, hide_text } = request;
        let keys = match (endpoint, ntfy) {
            ("", false) => return Ok(PushJob::Set(None)),
            ("", true) => Ok(None),
            (_, false) if push::origin_of(endpoint).is_none() => {
                Err("the endpoint must be a URL of at most 2048 bytes")
            }
            (_, false) => push::keys(p256dh, auth).map(Some),
            (_, true) => Err("give either an endpoint or ntfy"),
        };
        let keys = keys.map_err(|text| Rejection::new(Code::Malformed, text))?;
        Ok(PushJob::Set(Some(Subscription {
            endpoint: endpoint.into(),
            keys,
            is_paused: paused,
            is_silent: silent,
            hides_text: hide_text,
        })))
    }
}

pub(super) async fn run<C: Cluster>(
    backend: &Backend<C>,
    job: PushJob,
    requester: Requester,
) -> Result<Done, Rejection> {
    let who = requester.who;
    let Read { value: mut own, stale } = backend.read(who, move |reader, _| reader.subscription(who.device)).await?;
    if stale {
        return Err(Rejection::unconfirmed("this device has a subscription"));
    }
    let settings = backend.cluster.push_settings();
    match job {
        PushJob::Show { sends_test: false } => {}
        PushJob::Show { sends_test: true } => {
            let own =
                own.as_ref().ok_or_else(|| Rejection::new(Code::PushRefused, "this device has no subscription"))?;
            backend.rate_limits.request(who.user, TEST_UNITS)?;
            backend.cluster.send_test_push(own).await.map_err(|reason| Rejection::new(Code::PushFailed, reason))?;
        }
        PushJob::Set(mut new) => {
            if let Some(new) = &mut new {
                settings.service(new).map_err(|reason| Rejection::new(Code::PushRefused, reason))?;
                if new.keys.is_none() {
                    let kept = own.as_ref().filter(|old| old.keys.is_none()).map(|old| old.endpoint.clone());
                    let random = || random_code(backend.entropy).ok();
                    new.endpoint =
                        kept.or_else(random).ok_or_else(|| Rejection::new(Code::PushFailed, "cannot make a topic"))?;
                }
            }
            if new != own {
                answer::of_outcome(
                    &backend.write_for(who, &EncodedOp::new(&SetPush::Own(who.device, new.clone()))).await?,
                )?;
                own = new;
            }
        }
    }
    let server = settings.ntfy.as_ref().filter(|ntfy| !ntfy.is_suspended);
    let ntfy = server.zip(own.as_ref().filter(|own| own.keys.is_none()));
    let topic = ntfy.map(|(server, own)| format!("{}/{}", server.url, own.endpoint)).unwrap_or_default();
    let Subscription { endpoint, keys, is_paused, is_silent, hides_text } = own.unwrap_or_default();
    Ok(requester.reply(Reply::Push(reply::Push {
        vapid: if settings.web.is_some() { &settings.vapid } else { "" },
        ntfy: server.is_some(),
        endpoint: if keys.is_some() { &endpoint } else { "" },
        topic: &topic,
        paused: is_paused,
        silent: is_silent,
        hide_text: hides_text,
    })))
}
