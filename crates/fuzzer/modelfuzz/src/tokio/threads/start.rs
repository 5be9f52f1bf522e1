//! Starts a node's thread, which waits for its first turn.

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::ffi::{c_int, c_void};
use std::ptr::{null, null_mut};
use std::sync::atomic::{AtomicI32, AtomicU32, Ordering};
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;
use std::{fs, mem};

use libc::{pthread_attr_t, pthread_t};
use modelfuzz_core::environment;

use super::stop::{self, Origin};
use super::turn::{Queue, Turn, lock};
use super::wait::{self, Wait};
use super::{Pool, Waiting, current_pool, give_up};
use crate::replaced::files::RawSyncs;
use crate::replaced::{Routine, replace};

/// The size of a thread's stack for signal handlers, in bytes.
const SIGNAL_STACK: usize = 64 << 10;

/// The handles of all nodes' threads that have not ended, in any of the process's tests.
static UNFINISHED: Mutex<BTreeSet<pthread_t>> = Mutex::new(BTreeSet::new());

thread_local! {
    /// The pool of the blocking thread that tokio is about to start.
    static EXPECTED: Cell<Option<Arc<Pool>>> = const { Cell::new(None) };
    /// Set in a node's thread.
    static RUNNING: RefCell<Option<Running>> = const { RefCell::new(None) };
}

/// What other threads know about a node's thread.
#[derive(Default)]
pub(super) struct Thread {
    pub inbox: Queue<Turn>,
    handle: OnceLock<pthread_t>,
    kernel_id: AtomicI32,
    /// A futex for `pthread_join`.
    has_ended: AtomicU32,
    /// Where the node started the thread, or `None` if tokio did.
    pub origin: Option<Origin>,
    pub fate: Mutex<stop::Fate>,
}

impl Thread {
    /// Returns whether the kernel has suspended the thread.
    pub fn is_asleep(&self) -> bool {
        let id = self.kernel_id.load(Ordering::Relaxed);
        let status = fs::read_to_string(format!("/proc/self/task/{id}/status"));
        status.is_ok_and(|status| status.contains("\nState:\tS"))
    }
}

/// A node's thread, as it sees itself.
#[derive(Clone)]
pub(super) struct Worker {
    pub pool: Arc<Pool>,
    pub thread: Arc<Thread>,
}

impl Worker {
    pub fn current() -> Option<Worker> {
        let worker =
            |running: &RefCell<Option<Running>>| Some(running.borrow().as_ref()?.worker.clone());
        RUNNING.try_with(worker).ok()?
    }

    /// Hands back the turn, and returns when the next one begins.
    pub fn suspend(&self, wait: Wait) {
        self.pool.returned.push((Turn::end(), Some(wait)));
        self.thread.inbox.pop().begin();
    }
}

/// Hands back the turn when the thread ends. Thread-local destructors run in reverse order, so the node's own run
/// before this one, within the turn.
struct Running {
    worker: Worker,
    _signal_stack: Option<SignalStack>,
    #[cfg(feature = "tracing")]
    _subscriber: tracing::dispatcher::DefaultGuard,
}

impl Drop for Running {
    fn drop(&mut self) {
        let thread = &self.worker.thread;
        thread.has_ended.store(1, Ordering::Relaxed);
        {
            let _real = environment::enter(None);
            lock(&UNFINISHED).remove(thread.handle.wait());
        }
        self.worker.pool.returned.push((Turn::end(), None));
    }
}

/// Keeps `std` from mapping such a stack, which only a thread that returns would unmap.
struct SignalStack {
    _memory: Vec<u8>,
}

impl SignalStack {
    /// Returns `None` if a sanitizer has installed its own.
    fn install() -> Option<SignalStack> {
        // SAFETY: all bits zero is a valid `stack_t`, and the memory stays allocated until it is disabled.
        unsafe {
            let mut stack: libc::stack_t = mem::zeroed();
            libc::sigaltstack(null(), &raw mut stack);
            (stack.ss_flags == libc::SS_DISABLE).then_some(())?;

            let mut memory = Vec::<u8>::with_capacity(SIGNAL_STACK);
            (stack.ss_sp, stack.ss_flags, stack.ss_size) =
                (memory.as_mut_ptr().cast(), 0, SIGNAL_STACK);
            libc::sigaltstack(&raw const stack, null_mut());
            Some(SignalStack { _memory: memory })
        }
    }
}

impl Drop for SignalStack {
    fn drop(&mut self) {
        let none = libc::stack_t {
            ss_sp: null_mut(),
            ss_flags: libc::SS_DISABLE,
            ss_size: SIGNAL_STACK,
        };
        // SAFETY: no handler is running on the stack.
        unsafe { libc::sigaltstack(&raw const none, null_mut()) };
    }
}

/// What a new thread gets from its parent.
struct Start {
    worker: Worker,
    raw_syncs: RawSyncs,
    routine: Routine,
    argument: *mut c_void,
}

/// Announces that the caller's next thread belongs to a runtime's blocking pool.
pub(super) fn expect_blocking_thread(pool: &Arc<Pool>) {
    EXPECTED.set(environment::is_simulated().then(|| Arc::clone(pool)));
}

/// Emulates `pthread_create`. Returns `None` if no runtime is running.
///
/// # Safety
///
/// The arguments must be valid for that function.
pub(crate) unsafe fn start_thread(
    handle: *mut pthread_t,
    attributes: *const pthread_attr_t,
    routine: Routine,
    argument: *mut c_void,
) -> Option<c_int> {
    let _real = environment::enter(None);
    let (pool, origin) = match EXPECTED.take() {
        Some(pool) => (pool, None),
        None => (current_pool()?, Some(Origin::of_caller())),
    };

    let thread = Arc::new(Thread {
        origin,
        ..Thread::default()
    });
    let start = Box::into_raw(Box::new(Start {
        worker: Worker {
            pool: Arc::clone(&pool),
            thread: Arc::clone(&thread),
        },
        raw_syncs: RawSyncs::of_this_thread(),
        routine,
        argument,
    }));

    // SAFETY: the caller's arguments are passed on. The box belongs to the new thread, if there is one.
    unsafe {
        let error = libc::pthread_create(handle, attributes, run, start.cast());
        if error != 0 {
            drop(Box::from_raw(start));
            environment::report_unsupported("runs out of threads (see `ulimit -u`)");
            return Some(error);
        }
        thread.handle.get_or_init(|| *handle);
        lock(&UNFINISHED).insert(*handle);
    }

    let wait = Wait::until(Duration::ZERO);
    pool.has_threads.store(true, Ordering::Relaxed);
    lock(&pool.new).push(Waiting { wait, thread });
    Some(0)
}

extern "C" fn run(start: *mut c_void) -> *mut c_void {
    // SAFETY: `start_thread` has passed this box on.
    let Start {
        worker,
        raw_syncs,
        routine,
        argument,
    } = *unsafe { Box::from_raw(start.cast::<Start>()) };

    raw_syncs.inherit();
    // SAFETY: the function has no preconditions.
    let kernel_id = unsafe { libc::gettid() };
    worker.thread.kernel_id.store(kernel_id, Ordering::Relaxed);

    // The turn's own variables must outlive `RUNNING`, so they are set first.
    worker.thread.inbox.pop().begin();
    let running = Running {
        _signal_stack: SignalStack::install(),
        #[cfg(feature = "tracing")]
        _subscriber: tracing::dispatcher::set_default(&worker.pool.subscriber),
        worker,
    };
    RUNNING.set(Some(running));

    routine(argument)
}

replace! {
    // glibc would wait without calling `syscall`. The original then finds a thread that is about to exit.
    fn pthread_join(handle: pthread_t, result: *mut *mut c_void) -> c_int {
        let find = |pool: Arc<Pool>| {
            let (waiting, new) = (lock(&pool.waiting), lock(&pool.new));
            let mut threads = waiting.iter().chain(&*new).map(|it| &it.thread);
            threads.find(|it| it.handle.get() == Some(&handle)).cloned()
        };
        let Some(thread) = current_pool().and_then(find) else {
            // The pool notices if one of its own threads is stuck.
            let is_stuck = {
                let _real = environment::enter(None);
                lock(&UNFINISHED).contains(&handle)
            };
            if is_stuck && Worker::current().is_none() {
                give_up("joins a thread whose runtime is not running");
            }
            return None;
        };

        wait::block(Wait::for_change(&thread.has_ended, 0));
        None
    }
}
