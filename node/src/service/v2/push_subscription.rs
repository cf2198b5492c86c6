//! Handles the requests `push` and `set_push`, with which a device reads, tests and changes its subscription to push
//! notifications. Events for connected clients are a different subject; see [`super::fan_out`].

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

/// Cost of one test notification, in units of the user's request rate limit. With the default limit, a user can send two
/// tests at once, and then one every five seconds.
const TEST_UNITS: u32 = 500;

#[derive(Debug)]
pub(super) enum PushJob {
    /// Reports the device's subscription. If `sends_test` is true, a test notification is sent first.
    Show { sends_test: bool },
    /// Replaces the device's subscription, or with `None` deletes it. An ntfy subscription has an empty endpoint at this
    /// point, because the node chooses its topic.
    Set(Option<Subscription>),
}

impl PushJob {
    /// Validates a `set_push` request, and converts it into a job.
    pub(super) fn set(request: &request::SetPush<'_>) -> Result<PushJob, Rejection> {
        let &request::SetPush { endpoint, p256dh, auth, ntfy, paused, silent, hide_text } = request;
        if endpoint.is_empty() && !ntfy {
            return Ok(PushJob::Set(None));
        }
        if !endpoint.is_empty() && ntfy {
            return Err(Rejection::new(Code::Malformed, "give either an endpoint or ntfy"));
        }

        let keys = if ntfy { None } else { Some(web_push_keys(endpoint, p256dh, auth)?) };
        Ok(PushJob::Set(Some(Subscription {
            endpoint: endpoint.into(),
            keys,
            is_paused: paused,
            is_silent: silent,
            hides_text: hide_text,
        })))
    }
}

/// Validates the endpoint and the keys of a Web Push subscription, and returns the keys as [`Subscription::keys`] stores them.
fn web_push_keys(endpoint: &str, p256dh: &str, auth: &str) -> Result<Vec<u8>, Rejection> {
    if push::origin_of(endpoint).is_none() {
        return Err(Rejection::new(Code::Malformed, "the endpoint must be a URL of at most 2048 bytes"));
    }
    push::decode_keys(p256dh, auth).map_err(|error| Rejection::new(Code::Malformed, error.to_string()))
}

pub(super) async fn run<C: Cluster>(
    backend: &Backend<C>,
    job: PushJob,
    requester: Requester,
) -> Result<Done, Rejection> {
    let who = requester.who;
    let Read { value: stored, stale } = backend.read(who, move |reader, _| reader.subscription(who.device)).await?;
    if stale {
        return Err(Rejection::unconfirmed("this device has a subscription"));
    }

    let settings = match backend.cluster.push_settings() {
        Ok(settings) => settings,
        // Unsubscribing needs no settings, and has to work before an operator has repaired them.
        Err(_) if matches!(job, PushJob::Set(None)) => push::Settings::default(),
        Err(unreadable) => return Err(push_failed(unreadable.into())),
    };
    let subscription = match job {
        PushJob::Show { sends_test } => {
            if sends_test {
                send_test(backend, who.user, stored.as_ref()).await?;
            }
            stored
        }
        PushJob::Set(mut new) => {
            if let Some(new) = &mut new {
                settings.service(new).map_err(|error| Rejection::new(Code::PushRefused, error.to_string()))?;
                if is_ntfy(new) {
                    new.endpoint = ntfy_topic(backend, stored.as_ref())?;
                }
            }
            if new != stored {
                let op = SetPush::Own(who.device, new.clone());
                answer::of_outcome(&backend.write_for(who, &EncodedOp::new(&op)).await?)?;
            }
            new
        }
    };
    Ok(reply_with_subscription(requester, &settings, subscription))
}

async fn send_test<C: Cluster>(
    backend: &Backend<C>,
    user: u64,
    subscription: Option<&Subscription>,
) -> Result<(), Rejection> {
    let Some(subscription) = subscription else {
        return Err(Rejection::new(Code::PushRefused, "this device has no subscription"));
    };
    backend.rate_limits.request(user, TEST_UNITS)?;
    backend.cluster.send_test_push(subscription).await.map_err(push_failed)
}

fn push_failed(error: push::TestError) -> Rejection {
    Rejection::new(Code::PushFailed, error.to_string())
}

fn is_ntfy(subscription: &Subscription) -> bool {
    subscription.keys.is_none()
}

/// Chooses the topic of a device's ntfy subscription. A device keeps its stored topic, so that the user does not have to
/// subscribe again in the ntfy app after changing an option.
fn ntfy_topic<C: Cluster>(backend: &Backend<C>, stored: Option<&Subscription>) -> Result<String, Rejection> {
    match stored {
        Some(stored) if is_ntfy(stored) => Ok(stored.endpoint.clone()),
        _ => random_code(backend.entropy).map_err(|_| Rejection::new(Code::PushFailed, "cannot make a topic")),
    }
}

/// Replies with the kinds of push notification that the cluster offers, and with the device's subscription if it has one.
fn reply_with_subscription(
    requester: Requester,
    settings: &push::Settings,
    subscription: Option<Subscription>,
) -> Done {
    let ntfy_server = settings.ntfy.as_ref().filter(|server| !server.is_suspended);
    let topic_url = match (ntfy_server, &subscription) {
        (Some(server), Some(subscription)) if is_ntfy(subscription) => {
            format!("{}/{}", server.url, subscription.endpoint)
        }
        _ => String::new(),
    };

    let Subscription { endpoint, keys, is_paused, is_silent, hides_text } = subscription.unwrap_or_default();
    requester.reply(Reply::Push(reply::Push {
        vapid: if settings.web.is_some() { &settings.vapid } else { "" },
        ntfy: ntfy_server.is_some(),
        endpoint: if keys.is_some() { &endpoint } else { "" },
        topic: &topic_url,
        paused: is_paused,
        silent: is_silent,
        hide_text: hides_text,
    }))
}
