//! One depth-first walk through the orders of a plan. It can pause and continue.

use super::cache::{Cache, Configuration, OptionalSet};
use super::{Decision, Model, Order, Plan, Request, State, Unevaluable};

/// The number of evaluation errors after which a walk ends. Errors are slow.
const MAX_ERRORS: usize = 1_000;

/// How many steps ahead each frame looks for a condition. Without a limit, a long history with few
/// reads would take quadratic time.
const MAX_LOOK_AHEAD: usize = 256;

/// The amount of work after which a walk follows a hopeless path only if it is the longest so far.
/// Such paths merely improve the explanation, and each can take quadratic time.
const MAX_WORK_WITH_DETOURS: u64 = 100_000;

/// A configuration on the current path.
#[derive(Debug)]
struct Frame {
    configuration: Configuration,
    /// The step that led here, or `None` for an initial state.
    step: Option<usize>,
    /// Where the frame's entries start in [`Walk::ready`].
    ready: usize,
    /// Where the frame's entries start in [`Walk::children`].
    children: usize,
    next: Next,
    /// Whether a remaining step's result has become impossible. If so, the walk follows just one
    /// path from here, to collect the steps that the explanation needs.
    is_hopeless: bool,
}

/// The steps that a frame tries next.
#[derive(Clone, Copy, Debug)]
enum Next {
    Reads,
    /// The required step with this index in [`Walk::ready`].
    Write(usize),
    Nothing,
}

/// The progress of a walk.
#[derive(Debug)]
pub(super) struct Walk {
    /// The maximum number of consecutive optional steps.
    pub bound: Option<u32>,
    /// Whether the bound has prevented a step.
    pub is_cut: bool,
    /// The work so far: one unit per attempted step and per cache lookup.
    pub work: u64,
    cache: Cache,
    frames: Vec<Frame>,
    /// For each frame, the required steps that may come next.
    ready: Vec<usize>,
    /// For each frame, the new configurations that wait for a visit, each with its step.
    children: Vec<(usize, Configuration)>,
    /// Whether each step is on the current path.
    is_done: Vec<bool>,
    /// The number of required steps on the current path.
    required: usize,
    /// For each queue, the position of its first step that is not on the current path.
    fronts: Vec<usize>,
    /// The index of the next initial state.
    initial: usize,
    /// The first path with the most required steps, and the number of these steps.
    longest: Option<(Order, usize)>,
    /// The number of steps that the longest path shares with the current path.
    shared: usize,
    first_error: Option<Unevaluable>,
    errors: usize,
    successors: Vec<State>,
}

impl Walk {
    pub fn new(plan: &Plan, bound: Option<u32>) -> Walk {
        Walk {
            bound,
            is_cut: false,
            work: 0,
            cache: Cache::new(plan.optional.len()),
            frames: Vec::new(),
            ready: Vec::new(),
            children: Vec::new(),
            is_done: vec![false; plan.steps.len()],
            required: 0,
            fronts: vec![0; plan.queues.len()],
            initial: 0,
            longest: None,
            shared: 0,
            first_error: None,
            errors: 0,
            successors: Vec::new(),
        }
    }

    /// Estimates the walk's memory, in bytes.
    pub fn bytes(&self) -> usize {
        self.cache.bytes()
            + size_of_val(self.ready.as_slice())
            + size_of_val(self.children.as_slice())
    }

    /// Continues for about `work` units. Returns `None` if the walk has not ended by then.
    pub fn run(&mut self, plan: &Plan, model: &mut dyn Model, work: u64) -> Option<Decision> {
        let end = self.work + work;
        while self.work < end {
            self.work += 1;

            match self.frames.last() {
                _ if self.errors >= MAX_ERRORS => return Some(self.rejection(plan)),
                Some(_) if self.required == plan.queues[0].steps.len() => {
                    return Some(Decision::Accepted(self.take_longest(plan)));
                }
                Some(frame) if self.children.len() > frame.children => {
                    let (step, configuration) = self.children.pop().expect("a child waits");
                    self.enter(plan, Some(step), configuration);
                }
                Some(_) => self.expand(plan, model),
                None => match model.initial().get(self.initial) {
                    Some(state) => self.start(plan, *state),
                    None => return Some(self.rejection(plan)),
                },
            }
        }
        None
    }

    /// Ends a walk that found no order. If an error occurred, one may still exist.
    fn rejection(&mut self, plan: &Plan) -> Decision {
        match self.first_error {
            Some(error) => Decision::Error(error),
            None => Decision::Rejected(self.take_longest(plan)),
        }
    }

    fn take_longest(&mut self, plan: &Plan) -> Order {
        let (mut order, _) = self.longest.take().expect("a model has an initial state");
        order
            .ready
            .sort_unstable_by_key(|step| plan.positions[*step][0]);
        order
    }

    fn start(&mut self, plan: &Plan, state: State) {
        self.initial += 1;
        let configuration = Configuration {
            state,
            required: 0,
            optional: OptionalSet::default(),
            in_a_row: 0,
        };

        if !self.cache.covers(&configuration, None, &mut self.work) {
            self.cache.insert(&configuration);
            self.enter(plan, None, configuration);
        }
    }

    /// Adds a configuration to the current path.
    fn enter(&mut self, plan: &Plan, step: Option<usize>, configuration: Configuration) {
        let ready = self.ready.len();
        match step {
            Some(step) => self.take_step(plan, step),
            None => {
                for queue in &plan.queues {
                    self.ready.extend(queue.released_by(0));
                }
            }
        }

        // Most calls take effect in the order in which they began.
        self.ready[ready..].sort_unstable();
        self.work += (self.ready.len() - ready) as u64 / 8;

        let is_hopeless = self.frames.last().is_some_and(|parent| parent.is_hopeless);
        self.frames.push(Frame {
            is_hopeless,
            configuration,
            step,
            ready,
            children: self.children.len(),
            next: Next::Reads,
        });
        if self
            .longest
            .as_ref()
            .is_none_or(|(_, most)| self.required > *most)
        {
            self.record_longest(plan, ready);
        }
    }

    /// Marks a step as done, and appends the steps that are then ready.
    fn take_step(&mut self, plan: &Plan, step: usize) {
        self.is_done[step] = true;
        for index in self.top().ready..self.ready.len() {
            if self.ready[index] != step {
                self.ready.push(self.ready[index]);
            }
        }
        if plan.steps[step].returned.is_none() {
            return;
        }

        self.required += 1;
        if plan.steps.get(step + 1).is_some_and(|next| next.is_item) {
            self.ready.push(step + 1);
        }

        for (number, _) in plan.places(step) {
            let (queue, front) = (&plan.queues[number], &mut self.fronts[number]);
            while queue
                .steps
                .get(*front)
                .is_some_and(|first| self.is_done[*first])
            {
                *front += 1;
                self.ready.extend(queue.released_by(*front));
            }
        }
    }

    /// Removes the last configuration from the current path.
    fn leave(&mut self, plan: &Plan) {
        let frame = self.frames.pop().expect("the path is not empty");
        self.ready.truncate(frame.ready);
        self.shared = self.shared.min(self.frames.len().saturating_sub(1));

        let Some(step) = frame.step else { return };
        self.is_done[step] = false;
        if plan.steps[step].returned.is_some() {
            self.required -= 1;
            for (queue, position) in plan.places(step) {
                self.fronts[queue] = self.fronts[queue].min(position);
            }
        }
    }

    /// Copies the part of the current path that differs from the longest path.
    fn record_longest(&mut self, plan: &Plan, ready: usize) {
        let (order, most) = self.longest.get_or_insert_default();
        *most = self.required;

        order.initial = self.frames[0].configuration.state;
        order.steps.truncate(self.shared);
        for frame in &self.frames[self.shared + 1..] {
            let step = frame.step.expect("only the first frame has no step");
            order.steps.push((step, frame.configuration.state));
        }
        self.shared = order.steps.len();

        order.ready.clear();
        order.ready.extend(&self.ready[ready..]);
        order
            .ready
            .retain(|step| !plan.must_wait(*step, &self.is_done));
    }

    /// Returns whether the current path is worth following for the explanation alone.
    fn may_explain(&self, plan: &Plan) -> bool {
        let is_longest = matches!(self.longest, Some((_, most)) if most == self.required);
        plan.needs_longest && (is_longest || self.work < MAX_WORK_WITH_DETOURS)
    }

    fn top(&self) -> &Frame {
        self.frames.last().expect("the path is not empty")
    }

    /// Tries the next steps of the last frame, or leaves the frame if no step remains.
    fn expand(&mut self, plan: &Plan, model: &mut dyn Model) {
        let first = self.top().ready;
        let next = match self.top().next {
            Next::Nothing => return self.leave(plan),
            Next::Reads => {
                self.look_ahead(plan, model);
                if self.top().is_hopeless && !self.may_explain(plan) {
                    return self.leave(plan);
                }

                // A read changes nothing, so if any valid order exists, one starts with this read.
                let has_read = (first..self.ready.len()).any(|index| {
                    let step = self.ready[index];
                    plan.steps[step].is_read && self.try_required(plan, model, step)
                });
                if has_read {
                    Next::Nothing
                } else {
                    Next::Write(first)
                }
            }
            Next::Write(index) if index < self.ready.len() => {
                let step = self.ready[index];
                let is_possible = !plan.steps[step].is_read && self.try_required(plan, model, step);
                if is_possible && self.top().is_hopeless {
                    Next::Nothing
                } else {
                    Next::Write(index + 1)
                }
            }
            Next::Write(_) => {
                self.try_optional(plan, model);
                Next::Nothing
            }
        };
        self.frames.last_mut().expect("the path is not empty").next = next;
    }

    /// Marks the last frame as hopeless if its state contradicts the result of a remaining step.
    /// Otherwise the walk would try all orders of overlapping writes before a read rejects them.
    fn look_ahead(&mut self, plan: &Plan, model: &mut dyn Model) {
        let frame = self.top();
        let has_choice = self.ready.len() - frame.ready > 1;
        if frame.is_hopeless || !has_choice {
            return;
        }

        let state = frame.configuration.state;
        let conditions = self.next_conditions(plan, MAX_LOOK_AHEAD);
        self.successors.clear();

        let is_possible = self.allows_all(model, &conditions, state);
        let frame = self.frames.last_mut().expect("the path is not empty");
        frame.is_hopeless = !is_possible;
    }

    /// Adds the children for a required step. Returns whether the step is possible.
    fn try_required(&mut self, plan: &Plan, model: &mut dyn Model, step: usize) -> bool {
        if plan.must_wait(step, &self.is_done) {
            return false;
        }

        let parent = self.top().configuration;
        self.successors.clear();
        self.evaluate(model, step, plan.steps[step].request, parent.state);

        for state in self.successors.iter().rev().copied() {
            let child = Configuration {
                state,
                required: parent.required ^ plan.hashes[step],
                optional: parent.optional,
                in_a_row: 0,
            };
            if !self.cache.covers(&child, None, &mut self.work) {
                self.cache.insert(&child);
                self.children.push((step, child));
            }
        }
        !self.successors.is_empty()
    }

    /// Adds the children for all optional steps at once. The cache then knows that a write alone
    /// reaches a state, before the walk tries the same write after another write.
    fn try_optional(&mut self, plan: &Plan, model: &mut dyn Model) {
        let parent = self.top().configuration;
        let is_at_bound = Some(parent.in_a_row) == self.bound;
        if is_at_bound && self.is_cut {
            return;
        }

        if plan.optional.is_empty() {
            return;
        }

        let conditions = self.next_conditions(plan, usize::MAX);
        self.work += plan.optional.len() as u64 / 8;

        for (index, optional) in plan.optional.iter().enumerate().rev() {
            let step = optional.step;
            let (queue, count) = optional.waits_for;
            let is_unused = |twin: usize| !self.is_done[plan.optional[twin].step];
            if self.is_done[step]
                || self.fronts[queue] < count
                || plan.must_wait(step, &self.is_done)
                || optional.twin.is_some_and(is_unused)
            {
                continue;
            }

            self.successors.clear();
            self.evaluate(model, step, plan.steps[step].request, parent.state);
            for position in 0..self.successors.len() {
                let mut child = Configuration {
                    state: self.successors[position],
                    in_a_row: parent.in_a_row + u32::from(self.bound.is_some()),
                    ..parent
                };
                if self.cache.covers(&child, Some(index), &mut self.work) {
                    continue;
                }
                if !self.allows_all(model, &conditions, child.state) {
                    continue;
                }
                if is_at_bound {
                    self.is_cut = true;
                    return;
                }

                child.optional = self.cache.with(parent.optional, index);
                self.cache.insert(&child);
                self.children.push((step, child));
            }
        }
    }

    /// Returns the first remaining steps that have a condition for earlier states, with these
    /// conditions. Looks at no more than `limit` steps.
    fn next_conditions(&mut self, plan: &Plan, limit: usize) -> Vec<(usize, Request)> {
        let mut conditions = Vec::new();
        if !plan.looks_ahead {
            return conditions;
        }

        for step in plan.queues[0].steps[self.fronts[0]..].iter().take(limit) {
            self.work += 1;
            if let (false, Some(request)) = (self.is_done[*step], plan.steps[*step].later) {
                conditions.push((*step, request));
            }
            if conditions.len() == plan.conditions {
                break;
            }
        }
        conditions
    }

    fn allows_all(
        &mut self,
        model: &mut dyn Model,
        conditions: &[(usize, Request)],
        state: State,
    ) -> bool {
        let mut conditions = conditions.iter();
        conditions.all(|(step, request)| self.evaluate(model, *step, *request, state))
    }

    /// Appends the successors of a state to `successors`. Returns whether there are any.
    ///
    /// Treat a step that raises an error as impossible, since the error may occur only in invalid
    /// orders.
    fn evaluate(
        &mut self,
        model: &mut dyn Model,
        step: usize,
        request: Request,
        state: State,
    ) -> bool {
        let known = self.successors.len();
        self.work += 1;

        if model
            .successors(state, request, &mut self.successors)
            .is_none()
        {
            self.errors += 1;
            self.first_error.get_or_insert(Unevaluable {
                step,
                request,
                state,
            });
        }
        self.successors.len() > known
    }
}
