//! The state of the servers.

use crate::admin::{self, AdminAct};
use crate::app::base::{Action, CacheUpdate, Fetch, Output, Reply};
use crate::app::context::Context;
use crate::app::panel::page::{Content, Event, Page, Row, Write};
use crate::app::strings;
use crate::command::Command;
use crate::model::LinkState;

#[derive(Default)]
pub(in crate::app::panel) struct Health {
    health: Fetch<admin::Health>,
}

impl Page for Health {
    fn title(&self, _: Context<'_>) -> String {
        strings::CLUSTER_HEALTH.to_owned()
    }

    fn describe(&self, cx: Context<'_>) -> Content {
        if cx.model.link.state != LinkState::Online {
            return Content::rows(vec![Row::text(strings::LIST_OFFLINE)]);
        }
        // After the page's own request, the cache has the same state, and keeps it current.
        let health = self.health.value().and(cx.cache.administration.health());
        Content::rows(match (self.health.load_failure(), health) {
            (Some(failure), _) => Row::failure(failure).into(),
            (None, Some(health)) => rows(health),
            (None, None) => vec![Row::text(strings::LOADING)],
        })
    }

    fn load(&mut self, _: Context<'_>, out: &mut Output) -> Option<Event> {
        self.health.ask(Command::health(), out);
        None
    }

    fn handle_reply(&mut self, reply: &mut Reply, _: Context<'_>, out: &mut Output) -> Option<Event> {
        let health = self.health.handle_reply(reply)?;
        out.act(Action::Cache(CacheUpdate::HealthRead(health.clone())));
        None
    }
}

fn rows(health: &admin::Health) -> Vec<Row> {
    // A node's own description of a problem says what to do, and so replaces the summary.
    let mut rows = Vec::from_iter(health.problems.iter().map(|problem| Row::warning(strings::sentence(problem))));
    if rows.is_empty() {
        rows.push(summary(health));
    }
    if health.paused {
        let resume = Write::admin(Command::administer(AdminAct::ResumeLogins, 0), strings::purpose::RESUME_ALL_LOGINS)
            .reporting(strings::LOGINS_RESUMED);
        rows.push(Row::link(strings::RESUME_LOGINS, resume));
        rows.push(Row::heading(strings::SERVERS_HEADING));
    }
    let mut nodes = Vec::from_iter(&health.nodes);
    nodes.sort_by_key(|node| &node.name);
    for node in nodes {
        let state = if node.online { strings::ONLINE_LOWER } else { strings::UNREACHABLE_LOWER };
        let detail = strings::dotted([node.address.as_str(), node.role()]);
        rows.push(Row::text(&node.name).with_detail(detail).tagged(state, !node.online));
    }
    rows.push(Row::link(strings::CHECK_AGAIN, Event::Reload));
    rows
}

fn summary(health: &admin::Health) -> Row {
    let unreachable = health.nodes.iter().filter(|node| !node.online).count();
    match (unreachable, health.nodes.len()) {
        _ if health.stale => Row::warning(strings::HEALTH_NO_MAJORITY),
        (0, 1) => Row::text(strings::HEALTH_SINGLE_NODE),
        (0, all) => Row::text(strings::health_all_reachable(&all)),
        (1.., all) => Row::warning(strings::health_unreachable(&unreachable, &all)),
    }
}
