//! Searches for an order of operations that explains all results.
//!
//! This is the algorithm of Wing and Gong (1993) with Lowe's cache (2017).

use std::hash::Hash;

use modelfuzz_tla::hash::Set;

/// The maximum number of configurations in a search. The oracle accepts histories that need more.
pub(super) const MAX_CONFIGURATIONS: usize = 20_000;

/// An operation of a client. Times are numbers of observations.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Operation<C> {
    /// The call, with its result.
    pub request: C,
    /// The time of the call.
    pub called: usize,
    /// The time of the return. Without one, the operation may take effect at any time after the
    /// call, or never.
    pub returned: Option<usize>,
}

impl<C> Operation<C> {
    /// Returns a line for a report: the text of the call, and the times.
    pub fn describe(&self, call: &str) -> String {
        let called = self.called;
        match self.returned {
            Some(returned) => format!("  {call}, from {called} to {returned}\n"),
            None => format!("  {call}, from {called} on, without an answer\n"),
        }
    }
}

/// The sequential behaviour of the data.
pub(super) trait Sequential {
    /// A call with its result.
    type Call;
    /// The state of the data.
    type State: Clone + Eq + Hash;

    /// Returns the initial state.
    fn initial(&self) -> Self::State;

    /// Returns the state after an operation, or `None` if the operation cannot have this result.
    fn step(&self, state: &Self::State, request: &Self::Call) -> Option<Self::State>;
}

/// The result of a search.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Verdict {
    /// An order of the operations explains all results.
    Linearizable,
    /// No order explains the results.
    NotLinearizable,
    /// The search reached its limit.
    Unknown,
}

/// The operations that have taken effect, as a bit set.
type Done = Vec<u64>;

/// A configuration of the search: a state with the operations that led to it. `next` is the index
/// of the operation to try next.
struct Frame<S> {
    state: S,
    done: Done,
    next: usize,
}

/// Searches for an order of the operations that explains all results.
///
/// An operation may take effect next if no other pending operation returned before its call. The
/// search skips configurations that it has seen before. It succeeds when all operations that
/// returned have taken effect.
pub(super) fn search<M: Sequential>(
    model: &M,
    history: &[&Operation<M::Call>],
    max_configurations: usize,
) -> Verdict {
    let words = history.len().div_ceil(64);
    let mut visited = Set::default();
    let mut stack = vec![Frame {
        state: model.initial(),
        done: vec![0; words],
        next: 0,
    }];

    while let Some(frame) = stack.last_mut() {
        let Some(deadline) = deadline(history, &frame.done) else {
            return Verdict::Linearizable;
        };
        let Some((index, state)) = advance(model, history, frame, deadline) else {
            // No further operation fits here, so the search undoes the last operation.
            stack.pop();
            continue;
        };

        let mut done = frame.done.clone();
        set(&mut done, index);
        if !visited.insert((done.clone(), state.clone())) {
            continue;
        }
        if visited.len() > max_configurations {
            return Verdict::Unknown;
        }

        stack.push(Frame {
            state,
            done,
            next: 0,
        });
    }

    Verdict::NotLinearizable
}

/// Returns the first return among the pending operations, or `None` if all operations that returned
/// have taken effect.
fn deadline<C>(history: &[&Operation<C>], done: &Done) -> Option<usize> {
    let open = history
        .iter()
        .enumerate()
        .filter(|(index, _)| !has(done, *index));
    open.filter_map(|(_, operation)| operation.returned).min()
}

/// Returns the next operation that can take effect, and the state after it.
fn advance<M: Sequential>(
    model: &M,
    history: &[&Operation<M::Call>],
    frame: &mut Frame<M::State>,
    deadline: usize,
) -> Option<(usize, M::State)> {
    while let Some(operation) = history.get(frame.next) {
        let index = frame.next;
        frame.next += 1;

        if has(&frame.done, index) || operation.called > deadline {
            continue;
        }
        if let Some(state) = model.step(&frame.state, &operation.request) {
            return Some((index, state));
        }
    }
    None
}

fn has(done: &Done, index: usize) -> bool {
    (done[index / 64] >> (index % 64)) & 1 != 0
}

fn set(done: &mut Done, index: usize) {
    done[index / 64] |= 1 << (index % 64);
}
