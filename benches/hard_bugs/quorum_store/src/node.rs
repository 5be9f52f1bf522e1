//! The ABD algorithm: Attiya, Bar-Noy and Dolev, "Sharing Memory Robustly in Message-Passing
//! Systems" (JACM, 1995).

use std::sync::Arc;
use std::time::Duration;

use redb::{Database, Durability, ReadableDatabase, ReadableTable, TableDefinition};
use tokio::sync::mpsc;

pub type Error = Box<dyn std::error::Error + Send + Sync>;

/// A sequence number and a value. The value breaks ties.
type Version = (u64, u64);

const UNWRITTEN: Version = (0, 0);
const DATA: TableDefinition<&str, Version> = TableDefinition::new("data");

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Bug {
    /// A read does not write its newer version back to a peer.
    NoRepair,
    /// A read repair is not synced.
    LazyRepair,
    /// A store trusts the comparison that it made before its transaction.
    Race,
}

pub struct Node {
    peers: Vec<String>,
    bug: Option<Bug>,
    database: Arc<Database>,
    http: reqwest::Client,
}

impl Node {
    pub fn new(database: Database, peers: Vec<String>, bug: Option<Bug>) -> Result<Node, Error> {
        let transaction = database.begin_write()?;
        transaction.open_table(DATA)?;
        transaction.commit()?;

        let http = reqwest::Client::builder()
            .no_proxy()
            .timeout(Duration::from_secs(2))
            .build()?;

        Ok(Node {
            peers,
            bug,
            database: Arc::new(database),
            http,
        })
    }

    pub async fn put(&self, key: &str, value: u64) -> Result<(), Error> {
        let (sequence, _) = self.ask(key, None).await?.max(self.load(key).await?);

        let new = self.store(key, (sequence + 1, value), false).await?;
        self.ask(key, Some((new, false))).await?;
        Ok(())
    }

    pub async fn get(&self, key: &str) -> Result<Option<u64>, Error> {
        let theirs = self.ask(key, None).await?;
        let ours = self.load(key).await?;

        if theirs > ours {
            self.store(key, theirs, true).await?;
        } else if ours > theirs && self.bug != Some(Bug::NoRepair) {
            self.ask(key, Some((ours, true))).await?;
        }

        let (sequence, value) = theirs.max(ours);
        Ok((sequence > 0).then_some(value))
    }

    /// Reads this node's version of a key.
    pub async fn load(&self, key: &str) -> Result<Version, Error> {
        let (database, key) = (Arc::clone(&self.database), key.to_owned());

        let read = move || {
            let table = database.begin_read()?.open_table(DATA)?;
            Ok(table.get(&*key)?.map_or(UNWRITTEN, |entry| entry.value()))
        };
        tokio::task::spawn_blocking(read).await?
    }

    /// Writes a version on this node, unless it already has a newer one.
    pub async fn store(&self, key: &str, new: Version, is_repair: bool) -> Result<Version, Error> {
        if self.load(key).await? >= new {
            return Ok(new);
        }

        let (database, key, bug) = (Arc::clone(&self.database), key.to_owned(), self.bug);
        let write = move || {
            let mut transaction = database.begin_write()?;
            if is_repair && bug == Some(Bug::LazyRepair) {
                transaction.set_durability(Durability::None)?;
            }

            let mut table = transaction.open_table(DATA)?;
            let old = table.get(&*key)?.map_or(UNWRITTEN, |entry| entry.value());
            if old < new || bug == Some(Bug::Race) {
                table.insert(&*key, new)?;
            }

            drop(table);
            transaction.commit()?;
            Ok(new)
        };
        tokio::task::spawn_blocking(write).await?
    }

    /// Sends a load or a store to both peers, and returns the first answer. Together with this node,
    /// that peer forms a majority.
    async fn ask(&self, key: &str, store: Option<(Version, bool)>) -> Result<Version, Error> {
        let (sender, mut answers) = mpsc::unbounded_channel();

        for peer in &self.peers {
            let url = format!("http://{peer}/replica/{key}");
            let request = match store {
                Some(body) => self.http.put(url).json(&body),
                None => self.http.get(url),
            };

            let sender = sender.clone();
            tokio::spawn(async move {
                let version = request.send().await?.error_for_status()?.json().await?;

                // Nobody waits for the second answer.
                let _ = sender.send(version);
                Ok::<_, Error>(())
            });
        }

        drop(sender);
        Ok(answers.recv().await.ok_or("no quorum")?)
    }
}
