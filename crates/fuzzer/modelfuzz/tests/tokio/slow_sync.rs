//! The stable phase completes a node's sync before another node's timer fires.

use std::time::Duration;

use modelfuzz::tokio::{AsyncSimulation, Error, Host, Refused};
use modelfuzz::{Operation, Simulation};

use crate::{N2, search};

async fn serve(host: Host) {
    let service = host.service::<u64, ()>();
    loop {
        let (value, reply) = service.accept().await;
        host.write("value", value);
        host.sync().await;
        reply.send(());
    }
}

async fn write(host: &Host, value: u64) -> Result<(), Error> {
    if host.id() == N2 {
        return Err(Refused("not the primary".into()).into());
    }
    host.write("value", value);
    host.sync().await;

    let service = host.service::<u64, ()>();
    Ok(tokio::time::timeout(Duration::from_secs(1), service.call(N2, value)).await??)
}

#[test]
fn a_backup_without_timers_syncs_before_the_primary_gives_up() {
    let start = async |host: Host| {
        tokio::spawn(serve(host.clone()));
        Ok(host)
    };
    let simulation = Simulation::tokio("backup", start)
        .nodes(2)
        .max_choices(20)
        .waive("control/wipe", "Nothing reads the value.")
        .operation(Operation::write(), async |host, call| {
            write(host, call.argument("value")?).await
        });

    search(&simulation, 100).unwrap();
}
