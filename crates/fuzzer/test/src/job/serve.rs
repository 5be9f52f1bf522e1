//! Carries out an order in a job.

use std::backtrace::Backtrace;
use std::io::{self, Write};
use std::os::unix::net::UnixStream;
use std::panic::{AssertUnwindSafe, PanicHookInfo, catch_unwind};
use std::sync::Mutex;
use std::sync::atomic::{AtomicPtr, Ordering};
use std::{env, thread};

use modelfuzz_core::{Owner, ScopedTarget, Target};
use modelfuzz_engine::panics::{self, Handlers};

use super::link::Link;
use super::process::{Launcher, Mapping};
use super::{Assignment, Message, Role, fatal, helpers, watchdog};
use crate::{TestError, search};

/// The way to the parent, if this process is a job. A fork replaces it, since another thread may hold the lock.
static PARENT: AtomicPtr<Mutex<UnixStream>> = AtomicPtr::new(std::ptr::null_mut());

/// Sends a message to the parent. Returns `false` if this process is no job, or the parent no longer listens.
pub fn tell(message: &Message) -> bool {
    // SAFETY: the value is never freed.
    let parent = unsafe { PARENT.load(Ordering::Acquire).as_ref() };
    let stream = parent.map(|it| it.lock().expect("sending does not panic"));
    stream.is_some_and(|stream| Link::send(&stream, message))
}

/// Does a job's work, and ends the process.
pub(super) fn serve(target: &dyn Target, assignment: Assignment, is_fork: bool) -> ! {
    // The test has taken another way than in the parent.
    if assignment.order.target != super::identity(target) {
        exit(1);
    }

    let outcome = catch_unwind(AssertUnwindSafe(|| work(target, assignment, is_fork)));
    if let Err(panic) = outcome {
        let literal = panic.downcast_ref::<&str>().map(ToString::to_string);
        let text = literal.or_else(|| panic.downcast_ref().cloned());
        tell(&Message::Panicked(text.unwrap_or_default()));
    }

    let _ = io::stdout().flush();
    if is_fork {
        exit(0);
    }

    // The test's destructors could remove what the parent's test still needs. Exit handlers write coverage data.
    // SAFETY: the function has no preconditions.
    unsafe { libc::exit(0) }
}

fn work(target: &dyn Target, assignment: Assignment, is_fork: bool) {
    let Assignment {
        order,
        mut link,
        black_box,
    } = assignment;
    let _scope = Owner::Modelfuzz.enter();

    let stream = link.stream.try_clone().unwrap_or_else(|_| exit(1));
    PARENT.store(Box::leak(Box::new(Mutex::new(stream))), Ordering::Release);
    if let Some(directory) = &order.directory {
        let _ = env::set_current_dir(directory);
    }

    // In a fork, each of these takes a lock that another thread may have held. The parent then tries again.
    let black_box = Box::leak(Box::new(Mapping::of(&black_box))).get();
    watchdog::start(black_box, order.parameters.timeout);
    panics::handle_all_threads(Handlers {
        modelfuzz: report_bug,
        system: None,
    });
    drop(Backtrace::force_capture());

    // The parent has shown the output so far itself.
    let _ = io::stdout().flush();
    for standard in [libc::STDOUT_FILENO, libc::STDERR_FILENO] {
        // SAFETY: the call has no preconditions.
        unsafe { libc::ftruncate(standard, 0) };
    }
    tell(&Message::Arrived);

    let name = thread::current().name().map(str::to_owned);
    let launcher = &Launcher {
        target,
        parameters: order.parameters,
        test: name.filter(|_| !is_fork).map(|name| (name, order.earlier)),
    };
    let target = &ScopedTarget {
        black_box: Some(black_box),
        ..ScopedTarget::new(target)
    };

    // SAFETY: no other test runs in this process.
    let isolated = unsafe { modelfuzz_pipeline::isolate(target) };
    let parameters = &launcher.parameters;
    let result = isolated
        .map_err(TestError::from)
        .and_then(|()| match order.role {
            Role::Lead(elapsed, noticed) => {
                let helpers = &mut helpers::Pool::new(launcher, elapsed);
                search::run(target, parameters, elapsed, &noticed, helpers).map(Some)
            }
            Role::Recover(elapsed, wreck) => Err(fatal::recover(target, launcher, elapsed, wreck)?),
            Role::Help => helpers::help(target, parameters, &mut link).map(|()| None),
            Role::Execute => fatal::execute(target, &mut link).map(|()| None),
        });

    if let Some(verdict) = result.transpose() {
        tell(&Message::Verdict(Box::new(verdict)));
    }
}

fn report_bug(info: &PanicHookInfo<'_>) -> ! {
    panics::print_bug(info);
    tell(&Message::Panicked(format!(
        "modelfuzz {info}\n{}",
        panics::BUG_NOTICE
    )));
    exit(1)
}

/// Ends the process without running the system's exit handlers.
pub(super) fn exit(code: libc::c_int) -> ! {
    // SAFETY: the function has no preconditions.
    unsafe { libc::_exit(code) }
}
