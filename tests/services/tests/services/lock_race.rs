//! A race in an axum handler. axum spawns the task, so only `preempt` can interrupt it.

use std::sync::Arc;

use axum::Router;
use axum::routing::post;
use modelfuzz::tokio::{AsyncSimulation, Error, Tokio};
use modelfuzz::{ApiSpec, ChoiceKind, Operation, Simulation};
use reqwest::Client;
use tokio::net::TcpListener;
use tokio::sync::Mutex;

use crate::common::{assert_fails_with, assert_passes};

async fn increment(count: &Mutex<u64>, releases_lock: bool) -> u64 {
    let mut guard = count.lock().await;
    let next = *guard + 1;

    if releases_lock {
        drop(guard);
        guard = count.lock().await;
    }

    *guard = next;
    next
}

async fn start(releases_lock: bool) -> Result<Client, Error> {
    let count = Arc::new(Mutex::new(0));
    let handler = async move || increment(&count, releases_lock).await.to_string();
    let routes = Router::new().route("/", post(handler));

    let listener = TcpListener::bind("0.0.0.0:80").await?;
    tokio::spawn(async { axum::serve(listener, routes).await.unwrap() });
    Ok(Client::builder().no_proxy().build()?)
}

fn counter(releases_lock: bool) -> Simulation<Tokio<Client>> {
    Simulation::tokio("lock_race", async move |_| start(releases_lock).await)
        .nodes(2)
        .operation(Operation::new("increment"), async |client, _| {
            let response = client.post("http://n1/").send().await?;
            Ok(response.text().await?.parse::<u64>()?)
        })
        .api(ApiSpec::built_in("Counter"))
        // The count is only in memory.
        .disable(&[ChoiceKind::Crash])
        .max_choices(40)
}

#[test]
fn releasing_the_lock_between_a_read_and_a_write_is_found() {
    assert_fails_with(&counter(true), 500, "linearizability", " preempt");
}

#[test]
fn holding_the_lock_passes() {
    assert_passes(&counter(false), 200);
}
