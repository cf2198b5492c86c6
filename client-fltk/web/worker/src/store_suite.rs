//! Runs the tests that all stores share on IndexedDB. `tests/web/storage.test.js` calls it.

use client_core::model::Model;
use client_core::store::Contents;
use client_core::store::migration::{FORMATS, Formats};
use client_core::store::suite::{self, Subject, Versioned};
use indexed_db_futures::database::Database;
use wasm_bindgen::prelude::*;

use crate::store::Store;

const NAME: &str = "store-suite";

impl Subject for Store {
    async fn create() -> Self {
        Self::create_with(FORMATS).await
    }

    async fn reopen(self) -> (Self, Contents) {
        drop(self);
        Self::open(NAME).await.expect("the profile opens again")
    }
}

impl Versioned for Store {
    async fn create_with(formats: Formats) -> Self {
        let deletion = Database::delete_by_name(NAME).expect("the page has IndexedDB");
        deletion.await.expect("the previous test has closed its database");
        Self::open_with(NAME, formats).await.expect("a new profile opens").0
    }

    async fn model_with(&self, formats: Formats) -> Option<Model> {
        let (_, contents) = Self::open_with(NAME, formats).await.ok()?;
        Some(contents.model)
    }
}

/// Runs the suite with this many random sequences. A failure is thrown as an uncaught error, and never settles the
/// promise.
#[wasm_bindgen]
pub async fn run_store_suite(seeds: u32) {
    std::panic::set_hook(Box::new(|panic| wasm_bindgen::throw_str(&panic.to_string())));
    suite::run::<Store>(seeds.into()).await;
    suite::run_migrations::<Store>().await;
}
