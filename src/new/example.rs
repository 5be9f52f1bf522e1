//! `modelfuzz new --example`: copies out an example for a built-in target.

use std::path::Path;

use clap::ValueEnum;
use modelfuzz_runner::{CommandError, Console, Exit};

use super::changes::exists;
use super::write::{self, Written};
use crate::Ended;

/// An example that is part of the CLI.
#[derive(ValueEnum, Clone, Copy, Debug)]
#[value(rename_all = "snake_case")]
pub enum Example {
    /// Redis Sentinel with a failover spec
    Sentinel,
    /// Redis with two replicas, without a spec
    Redis,
    /// Redis Cluster with failovers, slot migrations and an API spec
    RedisCluster,
    /// RedisRaft with a Raft spec
    RedisraftServer,
    /// etcd with transactions, leases and watches over HTTP
    Etcd,
    /// A replicated register in C, as a shared library
    CRegister,
}

/// Embeds files from a directory along with their names.
macro_rules! files {
    ($directory:literal, [$($name:literal),* $(,)?]) => {
        vec![$(($name, include_str!(concat!($directory, "/", $name)))),*]
    };
}

impl Example {
    /// Returns the file names and contents. The files must also be listed under `include` in
    /// `Cargo.toml`.
    fn files(self) -> Vec<(&'static str, &'static str)> {
        match self {
            Example::Sentinel => files!(
                "../../targets/servers/sentinel",
                [
                    "cluster.toml",
                    "sentinel.conf",
                    "log.toml",
                    "Sentinel.tla",
                    "Sentinel.cfg",
                    "KnownBugs.cfg",
                    "MCSentinel.tla",
                    "MCSentinel.cfg",
                ]
            ),
            Example::Redis => files!(
                "../../targets/servers/redis",
                ["cluster.toml", "workload.toml"]
            ),
            Example::RedisCluster => files!(
                "../../targets/servers/redis_cluster",
                [
                    "cluster.toml",
                    "admin.toml",
                    "known_bugs.toml",
                    "lossless.toml",
                    "redis8.toml",
                    "valkey9.toml",
                    "log.toml",
                    "Lists.tla",
                    "Lossless.tla",
                    "KnownBugs.cfg",
                    "RedisCluster.tla",
                    "RedisCluster.cfg",
                    "Admin.cfg",
                ]
            ),
            Example::RedisraftServer => files!(
                "../../targets/servers/redisraft_server",
                [
                    "cluster.toml",
                    "joining.toml",
                    "log.toml",
                    "RedisRaft.tla",
                    "RedisRaft.cfg",
                    "MCRedisRaft.tla",
                    "MCRedisRaft.cfg",
                ]
            ),
            Example::Etcd => files!(
                "../../targets/servers/etcd",
                [
                    "cluster.toml",
                    "one_node.toml",
                    "learner.toml",
                    "extended.toml",
                    "serializable.toml",
                    "log.toml",
                    "Store.tla",
                    "ExtendedStore.tla",
                    "Members.tla",
                    "Members.cfg",
                    "Learner.cfg",
                    "OneMember.cfg"
                ]
            ),
            Example::CRegister => {
                // These files are symlinks, because a crate archive cannot contain another package.
                let mut files = files!(
                    "examples/c_register",
                    ["register.c", "Register.tla", "Fuzz.cfg"]
                );
                files.extend(files!("../../sdk/c", ["modelfuzz.h"]));
                files
            }
        }
    }

    /// Returns the example's prerequisites and the commands to run it.
    fn instructions(self) -> (&'static str, &'static [&'static str]) {
        const RUN_CLUSTER: &str = "modelfuzz run server --cluster=cluster.toml";

        match self {
            Example::Sentinel => ("Install redis-server and redis-sentinel.", &[RUN_CLUSTER]),
            Example::Redis | Example::RedisCluster => ("Install redis-server.", &[RUN_CLUSTER]),
            Example::RedisraftServer => (
                "Build Redis 7.2 and RedisRaft, and put redis-server and redisraft.so into a DIRECTORY.",
                &["export REDIS_RAFT=DIRECTORY", RUN_CLUSTER],
            ),
            Example::Etcd => ("Install etcd.", &[RUN_CLUSTER]),
            Example::CRegister => (
                "Install a C compiler.",
                &[
                    "cc -shared -fPIC -O1 register.c -o libregister.so",
                    "modelfuzz run shared_library --library=libregister.so --spec=Register.tla \
                     --config=Fuzz.cfg --options=bug=stale_ack_counted",
                ],
            ),
        }
    }
}

/// Writes an example into a new directory named after it.
pub fn run(example: Example, console: &mut Console<'_>) -> Ended {
    let value = example.to_possible_value().expect("no example is skipped");
    let name = value.get_name();

    let directory = Path::new(name);
    if exists(directory) {
        return Err(CommandError::usage(format!(
            "{name} already exists\nhelp: run the command in another directory"
        )));
    }

    let mut written = Written::new();
    for (file, text) in example.files() {
        let is_cluster_file = file.ends_with(".toml") && file != "log.toml";
        let directive = if is_cluster_file {
            "#:schema ./cluster.schema.json\n\n"
        } else {
            ""
        };
        write::create(
            &directory.join(file),
            &format!("{directive}{text}"),
            &mut written,
        )?;
    }
    if !matches!(example, Example::CRegister) {
        // This is a link, because the server crate is not available on every platform.
        let schema = include_str!("examples/cluster.schema.json");
        write::create(&directory.join("cluster.schema.json"), schema, &mut written)?;
    }

    for path in written {
        writeln!(console.out, "wrote {}", path.display())?;
    }

    let (needs, commands) = example.instructions();
    writeln!(console.out, "\n{needs} Then run:\n\n    cd {name}")?;
    for command in commands {
        writeln!(console.out, "    {command}")?;
    }
    Ok(Exit::Success.into())
}
