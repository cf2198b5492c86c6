//! Nothing of an earlier login is on the screen or in a command.

use client_core::command::Command;
use client_core::model::Write;
use serde_json::Value;
use wire::v2::FromClient;

use super::{Invariant, Violation};
use crate::cluster::Mark;
use crate::screen::{Area, Layout, Place};
use crate::window::Window;

/// Checks all texts on the screen for the marks of the logins that have `ended`.
pub(crate) fn check_screen(window: &Window, ended: &[Mark]) -> Result<(), Violation> {
    if ended.is_empty() {
        return Ok(());
    }
    let layout = window.layout();
    let mut texts: Vec<_> = layout.fields.iter().map(|field| field.text.clone()).collect();
    texts.extend(layout.place.question.clone());
    for item in Area::VISIBLE.into_iter().flat_map(|area| window.items(area)) {
        texts.extend([item.label, item.detail]);
    }
    for word in ended.iter().map(|mark| mark.word()) {
        if let Some(text) = texts.iter().find(|text| text.contains(&word)) {
            return Invariant::Logins.violated(format!("the screen shows {text:?}"));
        }
    }
    Ok(())
}

/// Checks that a login begins with nothing open and nothing typed. Names that were typed have no mark.
pub(crate) fn check_first_screen(layout: &Layout) -> Result<(), Violation> {
    let is_blank = layout.place == Place { page: layout.place.page, ..Place::default() };
    if is_blank && layout.fields.iter().all(|field| field.text.is_empty()) {
        return Ok(());
    }
    Invariant::Logins.violated(format!("the login begins with {layout:?}"))
}

/// Checks the texts and ids of a command.
pub(crate) fn check_command(command: &Command, ended: &[Mark]) -> Result<(), Violation> {
    if ended.is_empty() {
        return Ok(());
    }
    let content = match command {
        Command::Read(request) | Command::Write(Write::Request { request, .. }) => {
            serde_json::to_value(FromClient { id: 0, request: request.decode() })
        }
        other => serde_json::to_value(other),
    };
    // Commands with a password cannot be serialized.
    match content {
        Ok(content) if ended.iter().any(|&mark| has_mark(&content, mark)) => {
            Invariant::Logins.violated(format!("the driver gets {content}"))
        }
        _ => Ok(()),
    }
}

fn has_mark(value: &Value, mark: Mark) -> bool {
    match value {
        Value::Null | Value::Bool(_) => false,
        Value::Number(number) => number.as_u64().is_some_and(|id| mark.owns(id)),
        Value::String(text) => text.contains(&mark.word()),
        Value::Array(values) => values.iter().any(|value| has_mark(value, mark)),
        Value::Object(entries) => entries.values().any(|value| has_mark(value, mark)),
    }
}
