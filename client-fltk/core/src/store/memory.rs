//! A store that keeps nothing beyond its own lifetime, for a login on a shared computer.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::ops::Range;

use super::kv::{self, Damaged, Transaction};
use super::{Batch, Storage};
use crate::model::Message;

/// The rows of [`kv`] in memory. No write can fail, so it is its own transaction.
#[derive(Debug, Default)]
pub struct MemoryStore(RefCell<BTreeMap<String, String>>);

impl Transaction for MemoryStore {
    type Error = Damaged;

    async fn scan(&self, keys: Range<String>, limit: u32) -> Result<Vec<String>, Damaged> {
        Ok(self.0.borrow().range(keys).take(limit as usize).map(|(_, value)| value.clone()).collect())
    }

    async fn keys(&self, keys: Range<String>, limit: u32) -> Result<Vec<String>, Damaged> {
        Ok(self.0.borrow().range(keys).take(limit as usize).map(|(key, _)| key.clone()).collect())
    }

    fn put(&self, key: String, value: String) -> Result<(), Damaged> {
        self.0.borrow_mut().insert(key, value);
        Ok(())
    }

    fn delete(&self, keys: Range<String>) -> Result<(), Damaged> {
        self.0.borrow_mut().extract_if(keys, |_, _| true).for_each(drop);
        Ok(())
    }
}

impl Storage for MemoryStore {
    type Error = Damaged;

    async fn persist(&mut self, batch: Batch<'_>) -> Result<(), Damaged> {
        for part in kv::parts(batch) {
            part.write(self).await?;
        }
        Ok(())
    }

    async fn read_page(&self, conversation: u64, before: u64, limit: usize) -> Result<Vec<Message>, Damaged> {
        kv::read_page(self, conversation, before, limit).await
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::store::suite::{self, Subject};
    use crate::store::{Contents, block_on};

    impl Subject for MemoryStore {
        async fn create() -> Self {
            Self::default()
        }

        async fn reopen(self) -> (Self, Contents) {
            let contents = kv::load(&self).await.unwrap();
            (self, contents)
        }
    }

    #[test]
    fn passes_the_store_suite() {
        block_on(suite::run::<MemoryStore>(200));
    }
}
