//! Setup errors: reasons why the executions say nothing about the servers.

use std::cell::RefCell;
use std::io;
use std::rc::Rc;

use modelfuzz_core::node::NodeId;
use modelfuzz_loader::protocol::{COUNTING_LOOP, WRITE_OUTSIDE};

use crate::config::roles::Machine;
use crate::config::volumes::directory_of;
use crate::process::host;
use crate::process::used_files::UsedFiles;

/// A call or feature that a program used but the loader does not simulate.
#[derive(Debug)]
pub(crate) struct Limit {
    pub machine: Machine,
    /// The name to list in `allow_unsupported`.
    pub what: String,
    /// The stack trace and recent output, as paragraphs to append to a message.
    pub details: String,
}

/// A run's setup errors. All copies of the cluster share them, so dropping a copy loses none.
#[derive(Clone, Debug, Default)]
pub(crate) struct SetupErrors {
    lists: Rc<RefCell<Lists>>,
    pub used_files: UsedFiles,
}

#[derive(Debug, Default)]
struct Lists {
    limits: Vec<Limit>,
    first_error: Option<String>,
    /// The first server that exited with code 0, from which a draft concludes that it is a job.
    clean_exit: Option<NodeId>,
}

impl SetupErrors {
    pub(crate) fn add_limit(&self, limit: Limit) {
        let limits = &mut self.lists.borrow_mut().limits;
        if limits.iter().all(|known| known.what != limit.what) {
            limits.push(limit);
        }
    }

    /// Records a message for the user.
    pub(crate) fn add_error(&self, message: String) {
        self.lists.borrow_mut().first_error.get_or_insert(message);
    }

    /// Returns the first role that has tried to change a read-only path, and the volume that it lacks.
    pub(crate) fn missing_volume(&self) -> Option<(String, String)> {
        let lists = self.lists.borrow();
        lists.limits.iter().find_map(|limit| {
            let path = limit.what.strip_prefix(WRITE_OUTSIDE)?;
            Some((
                limit.machine.role.name.clone(),
                directory_of(path)?.to_owned(),
            ))
        })
    }

    pub(crate) fn note_clean_exit(&self, id: NodeId) {
        self.lists.borrow_mut().clean_exit.get_or_insert(id);
    }

    pub(crate) fn clean_exit(&self) -> Option<NodeId> {
        self.lists.borrow().clean_exit
    }

    /// Discards the errors that a negative control has caused. There were none before it.
    pub(crate) fn forget(&self) {
        *self.lists.borrow_mut() = Lists::default();
    }

    /// Returns whether an error was recorded.
    pub(crate) fn has_error(&self) -> bool {
        self.lists.borrow().first_error.is_some()
    }

    /// Fails with the first error. An unsupported call is none, because the program continues.
    pub(crate) fn check_fatal(&self) -> Result<(), String> {
        self.lists.borrow().first_error.clone().map_or(Ok(()), Err)
    }

    /// Records the error of a [`Process`](crate::process::Process).
    pub(crate) fn add_lost_control(&self, error: impl std::borrow::Borrow<io::Error>) {
        self.add_error(describe_lost_control(error));
    }

    /// Returns a message for the user if there is an error. `failure` describes what has gone wrong
    /// with the servers, if anything.
    pub(crate) fn check(&self, failure: Option<&str>) -> Result<(), String> {
        self.used_files.check()?;
        let lists = self.lists.borrow();

        // An unsupported call is the likely cause of any other error, so it is reported first.
        let Some(Limit {
            machine, details, ..
        }) = lists.limits.first()
        else {
            return self.check_fatal();
        };
        let table = match machine.name {
            Some(_) => format!("roles.{}", machine.role.name),
            None => "server".to_owned(),
        };
        let texts = lists.limits.iter().map(|limit| format!("{:?}", limit.what));
        let texts = texts.collect::<Vec<_>>().join(", ");

        if let Some(path) = lists.limits[0].what.strip_prefix(WRITE_OUTSIDE) {
            let remedy = match directory_of(path) {
                Some(volume) => format!("volumes = [{volume:?}]"),
                None => format!("files.{path:?} = \"FILE\""),
            };
            return Err(format!(
                "{machine} did something that modelfuzz does not control: {texts}{details}\n\
                 help: this is not a bug in the server. If it needs to write there, add `{remedy}` \
                 to `[{table}]` in the cluster file. Otherwise, add `allow_unsupported = [{texts}]`"
            ));
        }

        // The server has continued as it would with `allow_unsupported`.
        let advice = match failure.or(lists.first_error.as_deref()) {
            Some(failure) => format!(
                "Disable the server feature shown in the stack trace\n\
                 note: after the unsupported call, {failure}"
            ),
            // `allow_unsupported` has no effect on this limit.
            None if lists.limits.iter().any(|limit| limit.what == COUNTING_LOOP) => {
                "Disable the server feature shown in the stack trace".to_owned()
            }
            None => format!(
                "The call failed, but the server kept running. If the server does not need the \
                 call, add `allow_unsupported = [{texts}]` to `[{table}]` in the cluster file"
            ),
        };
        Err(format!(
            "{machine} did something that modelfuzz does not control: {texts}{details}\n\
             help: this is a modelfuzz limitation, not a bug in the server. {advice}"
        ))
    }
}

/// Returns the message for the error of a [`Process`](crate::process::Process).
pub(crate) fn describe_lost_control(error: impl std::borrow::Borrow<io::Error>) -> String {
    let error = error.borrow();
    host::describe_limit(error)
        .unwrap_or_else(|| format!("modelfuzz has lost control of a server: {error}"))
}
