//! What a [`Disjunct`](super::Disjunct) reads, writes and chooses.
//!
//! Sets of variables are [bit sets](modelfuzz_tla::fast::bit). A quantified name counts as reading whatever
//! its set reads.

use std::rc::Rc;

use super::sends::SentRecord;
use modelfuzz_tla::fast::bit;
use modelfuzz_tla::hash::Map;
use modelfuzz_tla::ir::{
    Action, Argument, Binder, Expr, Kind, LazyId, PathAccess, Program, SlotId, Target, VarId,
};
use modelfuzz_tla::source::Span;
use modelfuzz_tla::standard::Binary;
use modelfuzz_tla::value::{Symbol, Value};

/// What a [`Disjunct`](super::Disjunct) reads, writes and chooses.
#[derive(Clone, Debug, Default)]
pub struct Footprint {
    /// The constant sets that it chooses from, but that are too large to enumerate, such as `Nat`.
    pub open_sets: Vec<Value>,
    /// What it does with the element of each.
    pub open_values: Vec<OpenValue>,
    /// The guards that read such an element.
    pub open_guards: Vec<Span>,
    /// Whether such an element selects a branch, or bounds a quantifier.
    pub branches_on_open_value: bool,
    /// The other constant sets that it chooses from, with their locations.
    pub closed_sets: Vec<(Span, Value)>,
    /// Whether it chooses a message from the message variable.
    pub chooses_message: bool,
    /// If every step chooses a message, the fields that it requires to have certain values.
    pub needed_message: Option<Vec<(Symbol, Value)>>,
    /// The variables on whose content it depends, other than by choosing a message or by updating them.
    pub inspected: u64,
    /// The records that it adds to the message variables.
    pub sends: Vec<SentRecord>,
    /// The variables that remember which subset of the messages it has chosen as a quorum.
    pub evidence: u64,
    /// Whether a pattern narrows the messages that it sends.
    pub uses_pattern: bool,
    /// The variables that its guards, branches and quantifier bounds read.
    pub tested: u64,
    /// The variables that its quantifier bounds read.
    pub bounds: u64,
    /// The variables that select one of its branches.
    pub branches: u64,
    /// Each assigned variable, with the variables from which its new value is computed.
    pub assignments: Vec<(u64, u64)>,
    /// The conjuncts that assign nothing, each with its location and the variables that it reads.
    pub guards: Vec<(Span, u64)>,
    /// The entries that it uses, such as `term[i]`, by their index.
    pub entries: Vec<Entries>,
    /// The variables that it also uses in any other way.
    pub whole: u64,
    /// Whether it has code that the analysis does not follow, and that therefore counts as using everything.
    pub is_approximate: bool,
    /// The records that its assignments construct.
    pub records: Vec<Vec<RecordField>>,
    /// The variables whose new value is computed by constructing or updating a record.
    pub with_new_records: u64,
    /// The variables whose new value may include a record's field, rather than only depend on it.
    pub with_fields: u64,
}

/// The element that an action chooses from an [open set](Footprint::open_sets).
#[derive(Clone, Debug, Default)]
pub struct OpenValue {
    /// The quantified name, and the parameters that stand for it.
    pub names: Vec<Rc<str>>,
    /// If a guard, a branch or a quantifier's bound reads it, the variables that they read too.
    pub tested_with: Option<u64>,
    /// The variables whose new value is computed from it.
    pub stored_in: u64,
}

/// The variables that an action applies to one index.
#[derive(Clone, Debug, Default)]
pub struct Entries {
    /// The variables whose entry is read or written.
    pub used: u64,
    /// The variables whose entry is written.
    pub written: u64,
    /// The parameter that equals the index, if any. The [other indices](super::Disjunct::indices) count as
    /// further parameters.
    pub parameter: Option<usize>,
    /// The field of a chosen record that equals the index, as in `term[m.to]` or `m.to = i`.
    pub field: Option<Symbol>,
    /// The position of the [open set](Footprint::open_sets) that the index is chosen from, if any.
    pub open_set: Option<usize>,
}

/// A field in a record constructor.
#[derive(Clone, Debug)]
pub struct RecordField {
    /// The field name.
    pub name: Symbol,
    /// The value, if it is constant.
    pub constant: Option<Value>,
    /// The variables that the value reads.
    pub reads: u64,
    /// The same, without those that only bound a quantified name.
    pub copies: u64,
}

impl Footprint {
    /// Returns the variables that the action may change.
    pub fn writes(&self) -> u64 {
        let assignments = self.assignments.iter();
        assignments.fold(0, |writes, (variable, _)| writes | variable)
    }

    /// Returns the variables from which the new values of `variables` are computed.
    pub fn sources(&self, variables: u64) -> u64 {
        let own = self
            .assignments
            .iter()
            .filter(|(variable, _)| variable & variables != 0);
        own.fold(0, |all, (_, sources)| all | sources)
    }

    /// Returns the entries of the node that acts: the only index at which the action writes variables
    /// that are `per_node` or, if it writes none, at which it reads them.
    pub fn own_entries(&self, per_node: u64) -> Option<&Entries> {
        let writes = self.entries.iter().any(|it| it.written & per_node != 0);
        let mut found = self.entries.iter().filter(|it| {
            let variables = if writes { it.written } else { it.used };
            variables & per_node != 0
        });
        found.next().filter(|_| found.next().is_none())
    }

    /// Returns the variables of which the action uses more than its [own entry](Self::own_entries).
    pub fn shared(&self, per_node: u64) -> u64 {
        let own = self.own_entries(per_node);
        let is_other = |entries: &&Entries| own.is_none_or(|own| !std::ptr::eq(own, *entries));
        let others = self.entries.iter().filter(is_other);
        others.fold(self.whole, |shared, entries| shared | entries.used)
    }

    /// Adds what only the finished code shows. `reads` are all variables that it may read.
    ///
    /// Returns the positions of the entries whose index is a quantified name but no parameter, each with that name.
    pub(super) fn analyse(
        &mut self,
        program: &Program,
        action: &Action,
        (inbox, pins, subsets): (SlotId, &[SlotId], &[SlotId]),
        reads: u64,
    ) -> Vec<(usize, SlotId)> {
        let mut analysis = Analysis {
            program,
            everything: reads,
            footprint: self,
            chosen: pins.iter().map(|pin| (*pin, 0)).collect(),
            inbox,
            pins,
            indices: Vec::new(),
            equal: Vec::new(),
            lazies: Map::default(),
            messages: Vec::new(),
            subsets,
            open_names: Map::default(),
        };
        analysis.action(action);
        analysis.find_needed_message(action, &mut None);
        analysis.name_indices();

        let mut unnamed = Vec::new();
        for (position, index) in analysis.indices.iter().enumerate() {
            if let (Index::Chosen(name), None) =
                (index, analysis.footprint.entries[position].parameter)
            {
                unnamed.push((position, *name));
            }
        }
        unnamed
    }
}

/// An expression that has one value throughout a step.
#[derive(Clone, PartialEq)]
enum Index {
    Constant(Value),
    Chosen(SlotId),
    Field(SlotId, Symbol),
}

/// What an expression depends on.
#[derive(Clone, Copy, Default)]
struct Uses {
    direct: u64,
    /// The variables behind quantified names and primed variables.
    indirect: u64,
    has_new_record: bool,
    has_field: bool,
    /// A bit for each open set whose element it reads.
    open_values: u64,
}

impl Uses {
    fn add(&mut self, other: Uses) {
        self.direct |= other.direct;
        self.indirect |= other.indirect;
        self.has_new_record |= other.has_new_record;
        self.has_field |= other.has_field;
        self.open_values |= other.open_values;
    }

    fn reads(self) -> u64 {
        self.direct | self.indirect
    }
}

struct Analysis<'a> {
    program: &'a Program,
    footprint: &'a mut Footprint,
    everything: u64,
    /// The messages that the caller lets the action choose.
    inbox: SlotId,
    pins: &'a [SlotId],
    /// The names that the action chooses, each with the variables that its set reads.
    chosen: Map<SlotId, u64>,
    /// The index of each of the [`Footprint::entries`].
    indices: Vec<Index>,
    /// The indices that a guard equates, in both orders.
    equal: Vec<(Index, Index)>,
    lazies: Map<u32, Uses>,
    /// The names that range over the inbox.
    messages: Vec<SlotId>,
    /// The slots that stand for the open sets.
    subsets: &'a [SlotId],
    /// The names that range over them, each with the position of its set.
    open_names: Map<SlotId, usize>,
}

impl Analysis<'_> {
    fn action(&mut self, action: &Action) {
        match action {
            Action::Guard(guard) => self.guard(guard),
            Action::Assign(variable, value) => self.assignment(*variable, value),
            Action::AssignIn(variable, set) => {
                self.choice(set);
                self.footprint.whole |= bit(*variable as usize);
                if let Some(position) = self.open_set(set) {
                    self.footprint.open_values[position].stored_in |= bit(*variable as usize);
                }
            }
            Action::Unchanged(..) => {}
            Action::And(parts) | Action::Or(parts) => {
                for part in parts {
                    self.action(part);
                }
            }
            Action::Exists(binders, body) => {
                for Binder { target, set, .. } in binders {
                    let reads = self.choice(set.written_set());
                    if self.is_inbox(set.written_set()) {
                        self.messages.extend(target.slots());
                    }
                    if let Some(position) = self.open_set(set.written_set()) {
                        let names = target.slots().iter();
                        self.open_names.extend(names.map(|name| (*name, position)));
                    }
                    self.chosen
                        .extend(target.slots().iter().map(|slot| (*slot, reads)));
                }
                self.action(body);
            }
            Action::If(parts) => {
                self.footprint.branches |= self.selector(&parts.0);
                self.action(&parts.1);
                self.action(&parts.2);
            }
            Action::Case(arms, other, _) => {
                for (condition, arm) in arms {
                    self.footprint.branches |= self.selector(condition);
                    self.action(arm);
                }
                if let Some(other) = other {
                    self.action(other);
                }
            }
            Action::Let(_, body) | Action::Marked(_, body) => self.action(body),
            Action::All(..) | Action::Compose(..) | Action::Call(..) | Action::Named(_) => {
                self.footprint.branches |= self.opaque().reads();
                self.footprint.branches_on_open_value |= !self.open_names.is_empty();
                self.footprint.inspected |= self.everything;
                self.footprint.with_new_records |= self.everything;
            }
        }
    }

    /// Follows the parts that every step passes. `message` is the first name that ranges over the inbox.
    fn find_needed_message(&mut self, action: &Action, message: &mut Option<SlotId>) {
        match action {
            Action::Exists(binders, body) => {
                for Binder { target, set, .. } in binders {
                    if let (Target::Slot(slot), None) = (target, *message)
                        && self.is_inbox(set.written_set())
                    {
                        (*message, self.footprint.needed_message) = (Some(*slot), Some(Vec::new()));
                    }
                }
                self.find_needed_message(body, message);
            }
            Action::And(parts) => {
                for part in parts {
                    self.find_needed_message(part, message);
                }
            }
            Action::Let(_, body) | Action::Marked(_, body) => {
                self.find_needed_message(body, message)
            }
            Action::Guard(guard) => self.find_needed_fields(guard, *message),
            _ => {}
        }
    }

    fn find_needed_fields(&mut self, guard: &Expr, message: Option<SlotId>) {
        match &self.program.resolve(guard).kind {
            Kind::And(parts) => {
                for part in parts {
                    self.find_needed_fields(part, message);
                }
            }
            Kind::Equal(pair) => {
                if let [Some(Index::Field(slot, name)), Some(Index::Constant(value))] =
                    pair.each_ref().map(|it| self.index(it))
                    && Some(slot) == message
                    && let Some(fields) = &mut self.footprint.needed_message
                {
                    fields.push((name, value));
                }
            }
            _ => {}
        }
    }

    /// Returns the variable if an expression only looks up a chosen message in it, as in `m \in msgs` or `msgs[m]`.
    fn lookup(&self, expr: &Expr) -> Option<u64> {
        let (message, container) = match &expr.kind {
            Kind::In(pair) | Kind::InDomain(pair) => (&pair[0], &pair[1]),
            Kind::Path(path) if let [PathAccess::Index(index, _)] = &*path.steps => {
                (index, &path.root)
            }
            _ => return None,
        };

        let (Kind::Var(variable), Some(Index::Chosen(slot))) =
            (&self.program.resolve(container).kind, self.index(message))
        else {
            return None;
        };
        let variable = bit(*variable as usize);
        (self.messages.contains(&slot) && self.chosen[&slot] == variable).then_some(variable)
    }

    fn choice(&mut self, set: &Expr) -> u64 {
        if let Kind::Const(value) = &set.kind {
            self.footprint
                .closed_sets
                .push((self.span(set), value.clone()));
        }

        let reads = if self.is_inbox(set) {
            self.expr(set).reads()
        } else {
            self.selector(set)
        };
        self.footprint.bounds |= reads;
        reads
    }

    /// Returns the position of the open set that a set is, or is a part of.
    fn open_set(&self, set: &Expr) -> Option<usize> {
        match &set.kind {
            Kind::Slot(subset) => self.subsets.iter().position(|it| it == subset),
            Kind::Binary(Binary::Difference, sets) => self.open_set(&sets[0]),
            _ => None,
        }
    }

    /// Returns whether a set was narrowed to the messages that the action may choose.
    fn is_inbox(&self, set: &Expr) -> bool {
        matches!(&set.kind, Kind::Binary(_, sets)
            if matches!(sets[0].kind, Kind::Slot(slot) if slot == self.inbox))
    }

    /// Records that the step depends on what an expression uses.
    fn inspect(&mut self, uses: Uses) {
        self.footprint.inspected |= uses.direct;
        for value in self.open_values(uses) {
            *value.tested_with.get_or_insert(0) |= uses.reads();
        }
    }

    fn open_values(&mut self, uses: Uses) -> impl Iterator<Item = &mut OpenValue> {
        let values = self.footprint.open_values.iter_mut().enumerate();
        values.filter_map(move |(at, value)| (uses.open_values & bit(at) != 0).then_some(value))
    }

    /// Returns the variables that a branch's condition or a quantifier's bound reads.
    fn selector(&mut self, expr: &Expr) -> u64 {
        let uses = self.expr(expr);
        self.inspect(uses);
        self.footprint.branches_on_open_value |= uses.open_values != 0;
        uses.reads()
    }

    fn span(&self, expr: &Expr) -> Span {
        self.program.sites[expr.site.0 as usize].span
    }

    fn guard(&mut self, guard: &Expr) {
        let (span, mut uses) = (self.span(guard), self.expr(guard));

        // The test of a pin is no guard of the spec.
        if self.footprint.guards.iter().all(|it| it.0 != span) {
            uses.open_values = 0;
        }
        self.inspect(uses);

        for (_, known) in self.footprint.guards.iter_mut().filter(|it| it.0 == span) {
            *known |= uses.reads();
        }
        if uses.open_values != 0 {
            self.footprint.open_guards.push(span);
        }
        self.find_equalities(guard, true);
    }

    /// A parameter is tested in a disjunction. Any other equality counts only if it `is_required`.
    fn find_equalities(&mut self, guard: &Expr, is_required: bool) {
        match &self.program.resolve(guard).kind {
            kind @ (Kind::And(parts) | Kind::Or(parts)) => {
                for part in parts {
                    self.find_equalities(part, is_required && matches!(kind, Kind::And(_)));
                }
            }
            Kind::Equal(pair) => {
                if let (Some(one), Some(other)) = (self.index(&pair[0]), self.index(&pair[1]))
                    && (is_required || self.parameter(&one).is_some())
                {
                    self.equal.push((one.clone(), other.clone()));
                    self.equal.push((other, one));
                }
            }
            _ => {}
        }
    }

    fn assignment(&mut self, variable: VarId, value: &Expr) {
        let own = bit(variable as usize);
        match &self.program.resolve(value).kind {
            Kind::Var(old) if *old == variable => return,
            Kind::Except(except) if self.variable(&except.base) == Some(own) => {
                for update in &except.updates {
                    self.entry(own, &update.path[0], own);
                }
            }
            _ => self.footprint.whole |= own,
        }

        let uses = self.expr(value);
        self.footprint.inspected |= uses.direct & !own;
        for value in self.open_values(uses) {
            value.stored_in |= own;
        }
        if uses.has_field {
            self.footprint.with_fields |= own;
        }
        if uses.has_new_record {
            self.footprint.with_new_records |= own;
        }
    }

    fn expr(&mut self, expr: &Expr) -> Uses {
        let mut uses = Uses::default();
        if let Some(variable) = self.lookup(expr) {
            uses.indirect = variable;
            return uses;
        }

        let mut parts = Vec::new();
        expr.operands(&mut |operand| parts.push(operand));

        match &expr.kind {
            Kind::Const(_) | Kind::Late(..) | Kind::Fail(_) => return uses,
            Kind::Var(_) | Kind::Primed(_) => {
                uses = self.read(expr);
                self.footprint.whole |= uses.direct;
            }
            Kind::Slot(slot) => {
                uses.indirect = self.chosen.get(slot).copied().unwrap_or(0);
                uses.open_values = self.open_names.get(slot).map_or(0, |at| bit(*at));
            }
            Kind::Lazy(_, lazy) | Kind::Volatile(lazy) => uses = self.lazy(*lazy),
            Kind::Path(path) => {
                if let (Some(variable), PathAccess::Index(index, _)) =
                    (self.variable(&path.root), &path.steps[0])
                {
                    uses = self.read(parts.remove(0));
                    self.entry(variable, index, 0);
                }
            }
            Kind::Except(except) => {
                if let Some(variable) = self.variable(&except.base) {
                    uses = self.read(parts.remove(0));
                    for update in &except.updates {
                        self.entry(variable, &update.path[0], 0);
                    }
                } else {
                    uses.has_new_record = true;
                }
                for update in &except.updates {
                    parts.extend(update.path.iter().chain([&update.value]));
                }
            }
            Kind::Record(shape, values) => return self.record(shape.names(), values),
            Kind::All(bind)
            | Kind::Exists(bind)
            | Kind::Choose(bind)
            | Kind::Filter(bind)
            | Kind::Map(bind)
            | Kind::Function(bind) => parts.push(&bind.body),
            Kind::InFilter(both) => parts.extend([&both.1.binders[0].set, &both.1.body]),
            Kind::Higher(higher) => parts.push(&higher.body),
            Kind::Select(select) => parts.extend([&select.0, &select.2]),
            Kind::Case(case) => {
                parts.extend(case.arms.iter().flat_map(|(test, value)| [test, value]));
                parts.extend(&case.other);
            }
            Kind::Call(call) => {
                let unit = &self.program.units[call.unit.0 as usize];
                if !unit
                    .info
                    .as_ref()
                    .is_some_and(|info| info.reads.is_empty() && !info.outer)
                {
                    return self.opaque();
                }
                for argument in &call.args {
                    match argument {
                        Argument::Ready(value) => parts.push(value),
                        Argument::Lazy(lazy) | Argument::Eager(lazy) => uses.add(self.lazy(*lazy)),
                        Argument::Operator(..) | Argument::Received(..) => return self.opaque(),
                    }
                }
                uses.has_new_record = true;
            }
            Kind::Member(_) | Kind::UpdateRegister(_) => return self.opaque(),
            _ if parts.is_empty() => return self.opaque(),
            _ => {}
        }

        for part in parts {
            uses.add(self.expr(part));
        }

        match &expr.kind {
            Kind::Equal(_) | Kind::Compare(..) | Kind::In(_) | Kind::InEnum(..) => {
                uses.has_field = false
            }
            Kind::Path(path) => {
                uses.has_field |= path
                    .steps
                    .iter()
                    .any(|it| matches!(it, PathAccess::Field(..)))
            }
            _ => {}
        }
        uses
    }

    /// Assumes the worst about code that the analysis does not follow.
    fn opaque(&mut self) -> Uses {
        self.footprint.is_approximate = true;
        self.footprint.whole |= self.everything | self.footprint.writes();
        Uses {
            direct: self.everything,
            indirect: 0,
            has_new_record: true,
            has_field: true,
            open_values: self.open_names.values().fold(0, |all, at| all | bit(*at)),
        }
    }

    fn lazy(&mut self, LazyId(id): LazyId) -> Uses {
        if let Some(uses) = self.lazies.get(&id) {
            return *uses;
        }

        let uses = self.expr(&self.program.lazies[id as usize].expr);
        self.lazies.insert(id, uses);
        uses
    }

    fn record(&mut self, names: &[Symbol], values: &[Expr]) -> Uses {
        let mut all = Uses::default();
        let mut fields = Vec::new();
        for (name, value) in names.iter().zip(values) {
            let uses = self.expr(value);
            all.add(uses);
            self.footprint.inspected |= uses.direct;
            fields.push(RecordField {
                name: name.clone(),
                constant: match self.index(value) {
                    Some(Index::Constant(constant)) => Some(constant),
                    _ => None,
                },
                reads: uses.reads(),
                copies: uses.direct,
            });
        }

        self.footprint.records.push(fields);
        all.has_new_record = true;
        all
    }

    /// Returns the bit of a primed or unprimed variable.
    fn variable(&self, expr: &Expr) -> Option<u64> {
        match self.program.resolve(expr).kind {
            Kind::Var(variable) | Kind::Primed(variable) => Some(bit(variable as usize)),
            _ => None,
        }
    }

    fn read(&self, variable: &Expr) -> Uses {
        let direct = self.variable(variable);
        let mut uses = Uses {
            direct: direct.expect("the expression is a variable"),
            ..Uses::default()
        };

        if let Kind::Primed(_) = self.program.resolve(variable).kind {
            uses.indirect = self.everything;
            for (at, value) in self.footprint.open_values.iter().enumerate() {
                if value.stored_in & uses.direct != 0 {
                    uses.open_values |= bit(at);
                }
            }
        }
        uses
    }

    fn entry(&mut self, variable: u64, index: &Expr, written: u64) {
        let Some(index) = self.index(index) else {
            self.footprint.whole |= variable;
            return;
        };

        let known = self.indices.iter().position(|known| *known == index);
        let position = known.unwrap_or(self.indices.len());
        if known.is_none() {
            self.indices.push(index);
            self.footprint.entries.push(Entries::default());
        }

        self.footprint.entries[position].used |= variable;
        self.footprint.entries[position].written |= written;
    }

    fn index(&self, expr: &Expr) -> Option<Index> {
        match &self.program.resolve(expr).kind {
            Kind::Const(value) => Some(Index::Constant(value.clone())),
            Kind::Slot(slot) if self.chosen.contains_key(slot) => Some(Index::Chosen(*slot)),
            Kind::Path(path) => match (self.index(&path.root)?, &*path.steps) {
                (Index::Chosen(slot), [PathAccess::Field(name, ..)]) => {
                    Some(Index::Field(slot, name.clone()))
                }
                _ => None,
            },
            _ => None,
        }
    }

    fn parameter(&self, index: &Index) -> Option<usize> {
        self.pins
            .iter()
            .position(|pin| *index == Index::Chosen(*pin))
    }

    fn name_indices(&mut self) {
        for (position, index) in self.indices.iter().enumerate() {
            let equal = self.equal.iter().filter(|(one, _)| one == index);
            for alias in equal.map(|(_, other)| other).chain([index]) {
                let parameter = self.parameter(alias);
                let entries = &mut self.footprint.entries[position];
                entries.parameter = entries.parameter.or(parameter);
                match alias {
                    Index::Field(_, name) => entries.field = Some(name.clone()),
                    Index::Chosen(name) => {
                        entries.open_set = entries.open_set.or(self.open_names.get(name).copied());
                    }
                    Index::Constant(_) => {}
                }
            }
        }
    }
}
