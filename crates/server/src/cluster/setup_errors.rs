//! Setup errors: reasons why the executions say nothing about the servers.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::fmt::Display;
use std::rc::Rc;

use crate::process::used_files::UsedFiles;

const GENERAL_ADVICE: &str =
    "If the server works although the call fails, add the text to `allow` in the cluster file";

/// The advice for limits that `allow` does not remove, by a part of their text.
const ADVICE: [(&str, &str); 3] = [
    (
        "memory that several processes share",
        "A server must do its work in one process, with any number of threads. Servers with \
         several processes, such as PostgreSQL, are not supported",
    ),
    (
        "erl_child_setup",
        "Erlang can start programs only until the cluster has formed. Avoid later calls of \
         `os:cmd` and `open_port`, and turn off `os_mon`",
    ),
    (
        "a server that moves to the background",
        "Let the server stay in the foreground. A start script must end with `exec`",
    ),
];

/// The setup errors of a run. All copies of the cluster share one value, so no error is lost with
/// its copy.
#[derive(Clone, Debug, Default)]
pub(crate) struct SetupErrors {
    lists: Rc<RefCell<Lists>>,
    pub used_files: UsedFiles,
}

#[derive(Debug, Default)]
struct Lists {
    unsupported: BTreeSet<String>,
    first_error: Option<String>,
}

impl SetupErrors {
    /// Records something that a server has tried and that the loader does not simulate.
    pub(crate) fn add_unsupported(&self, what: String) {
        self.lists.borrow_mut().unsupported.insert(what);
    }

    /// Records a message for the user.
    pub(crate) fn add_error(&self, message: String) {
        self.lists.borrow_mut().first_error.get_or_insert(message);
    }

    /// Returns whether an error was recorded.
    pub(crate) fn has_error(&self) -> bool {
        self.lists.borrow().first_error.is_some()
    }

    /// Records the error of a [`Process`](crate::process::Process).
    pub(crate) fn add_lost_control(&self, error: impl Display) {
        self.add_error(describe_lost_control(error));
    }

    /// Returns a message for the user if there is an error that is not `allowed`.
    pub(crate) fn check(&self, allowed: &[String]) -> Result<(), String> {
        self.used_files.check()?;
        let lists = self.lists.borrow();

        // An unsupported call is the likely cause of any other error, so it is reported first.
        let mut calls = Vec::new();
        for call in &lists.unsupported {
            if !allowed.contains(call) {
                calls.push(format!("{call:?}"));
            }
        }
        if !calls.is_empty() {
            let calls = calls.join(", ");
            let specific = ADVICE.iter().find(|(limit, _)| calls.contains(limit));
            return Err(format!(
                "a server does something that modelfuzz does not control: {calls}\n\
                 help: this is a limit of modelfuzz, not a bug of the server. {}",
                specific.map_or(GENERAL_ADVICE, |(_, advice)| advice)
            ));
        }

        lists.first_error.clone().map_or(Ok(()), Err)
    }
}

/// Returns the message for the error of a [`Process`](crate::process::Process).
pub(crate) fn describe_lost_control(error: impl Display) -> String {
    format!("modelfuzz has lost control of a server: {error}")
}
