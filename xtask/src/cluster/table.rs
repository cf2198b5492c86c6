//! Renders the status table: rows on a terminal, otherwise one line per change.

use super::node::Node;

/// Rows of the table, cut to `width` columns. A row that wraps would mislead the cursor when the table is redrawn.
pub(super) fn rows(nodes: &[Node], width: usize) -> Vec<String> {
    let mut rows = vec![format!(
        "{:<8} {:<21} {:<10} {:>5} {:>9} {:>9} {:>9} {:>7} {:>8}",
        "NODE", "ADDRESS", "ROLE", "TERM", "LAST", "COMMITTED", "APPLIED", "CLIENTS", "PID"
    )];
    rows.extend(nodes.iter().map(row));
    rows.iter_mut().for_each(|row| *row = row.chars().take(width).collect());
    rows
}

fn row(node: &Node) -> String {
    let head = format!("{:<8} {:<21}", node.name, node.address);
    let index = |index: Option<u64>| index.map_or_else(|| "-".into(), |index| index.to_string());
    match (&node.status, node.pid()) {
        (Some(status), Some(pid)) => format!(
            "{head} {:<10} {:>5} {:>9} {:>9} {:>9} {:>7} {:>8}",
            status.role,
            status.term,
            index(status.last_log),
            index(status.committed),
            index(status.applied),
            status.clients,
            pid
        ),
        (None, Some(pid)) => format!("{head} {:<10} {pid:>62}", "no answer"),
        (_, None) => format!("{head} down ({})", node.ended.as_deref().unwrap_or("not started")),
    }
}

/// Summary of a node, printed when it changes. It leaves out log indices, which change all the time.
pub(super) fn summary(node: &Node) -> String {
    let head = format!("{} {}", node.name, node.address);
    match (&node.status, node.pid()) {
        (Some(status), Some(_)) => {
            let leader = status.leader.as_deref().unwrap_or("none");
            format!("{head} {} term={} leader={leader} clients={}", status.role, status.term, status.clients)
        }
        (None, Some(_)) => format!("{head} no answer"),
        (_, None) => format!("{head} down ({})", node.ended.as_deref().unwrap_or("not started")),
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;

    fn down() -> Node {
        let mut node = Node::new(Path::new("node"), Path::new("dir"), 2, 5556);
        node.ended = Some("signal 9".into());
        node
    }

    #[test]
    fn dead_node_shows_its_exit_status() {
        assert_eq!(row(&down()), "node2    127.0.0.1:5556        down (signal 9)");
        assert_eq!(summary(&down()), "node2 127.0.0.1:5556 down (signal 9)");
    }

    #[test]
    fn no_row_is_wider_than_the_terminal() {
        for width in [0, 1, 20, 200] {
            assert!(rows(&[down()], width).iter().all(|row| row.chars().count() <= width));
        }
    }
}
