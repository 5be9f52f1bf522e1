//! Notices which statics change, and exchanges their values.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Once;
use std::{ptr, slice};

use super::{Class, Growth, Mode, Sharing, Static, USED};
use crate::environment::{self, SERVER_HELP};

/// The greatest distance between two statics that are compared at once.
const MAX_GAP: usize = 32;

/// The number of executions between two looks at the process's growth.
const GROWTH_INTERVAL: u64 = 8;

/// The values that differ from the initial ones, by the position of their statics.
type Values = BTreeMap<usize, Vec<u8>>;

struct Entry {
    it: Static,
    /// The position of its bytes in [`Table::seen`].
    offset: usize,
    /// Whether a value has ever pointed to the heap.
    owns_memory: bool,
    /// Whether a life has ever changed it twice.
    is_rewritten: bool,
    /// Whether it has changed in the same step as a watched static, and may be what makes that happen only once.
    may_guard: bool,
    /// The life that has changed it, if it is watched.
    writer: u64,
}

impl Entry {
    fn addresses(&self) -> Range<usize> {
        self.it.address..self.it.address + self.it.initial.len()
    }

    fn seems_constant(&self) -> bool {
        self.owns_memory && !self.is_rewritten
    }
}

/// Statics that are close together. Most steps change none of them.
struct Block {
    addresses: Range<usize>,
    offset: usize,
    entries: Range<usize>,
}

struct Life {
    machine: u8,
    values: Values,
    has_started: bool,
}

/// Whether machines keep the statics that seem constant.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Keeping {
    NotYet,
    Yes,
    Never,
}

pub(super) struct Table {
    /// In the order of their addresses.
    entries: Vec<Entry>,
    blocks: Vec<Block>,
    /// The bytes of all blocks when we last looked.
    seen: Vec<u8>,
    /// The positions of the statics that have ever changed, except watched ones.
    changed: Vec<usize>,

    lives: BTreeMap<u64, Life>,
    /// The numbers of the running life and of the newest one.
    running: u64,
    newest: u64,
    /// The statics that the mode shares, and whether any of them, or any private one, has changed in this execution.
    common: Values,
    has_changed_common: bool,
    has_changed_private: bool,
    /// What each machine's next life starts with.
    kept: BTreeMap<u8, Values>,
    keeping: Keeping,
    /// Whether a guard has become watched, so that later lives skip what it guards.
    has_shared_guard: bool,

    /// The modes of the next executions and of the current one.
    pub next_mode: Mode,
    mode: Mode,
    executions: u64,
    executable: Range<usize>,
    growth: fn() -> Growth,
}

impl Table {
    /// # Safety
    ///
    /// See [`isolate`](super::isolate).
    pub unsafe fn new(
        mut statics: Vec<Static>,
        executable: Range<usize>,
        growth: fn() -> Growth,
    ) -> Table {
        statics.sort_by_key(|it| it.address);

        let (mut entries, mut blocks) = (Vec::new(), Vec::<Block>::new());
        for (index, it) in statics.into_iter().enumerate() {
            let last = blocks.last();
            if last.is_none_or(|last| it.address > last.addresses.end + MAX_GAP) {
                blocks.push(Block {
                    offset: last.map_or(0, |last| last.offset + last.addresses.len()),
                    addresses: it.address..it.address,
                    entries: index..index,
                });
            }

            let block = blocks.last_mut().expect("there is a block");
            block.addresses.end = block.addresses.end.max(it.address + it.initial.len());
            block.entries.end += 1;
            entries.push(Entry {
                offset: block.offset + it.address - block.addresses.start,
                it,
                owns_memory: false,
                is_rewritten: false,
                may_guard: false,
                writer: 0,
            });
        }

        let mut seen = Vec::new();
        for block in &blocks {
            sanitizer::allow_access(&block.addresses);
            seen.extend_from_slice(memory(&block.addresses));
        }

        Table {
            entries,
            blocks,
            seen,
            changed: Vec::new(),
            lives: BTreeMap::new(),
            running: 0,
            newest: 0,
            common: Values::new(),
            has_changed_common: false,
            has_changed_private: false,
            kept: BTreeMap::new(),
            keeping: Keeping::NotYet,
            has_shared_guard: false,
            next_mode: Mode::Usual,
            mode: Mode::Usual,
            executions: 0,
            executable,
            growth,
        }
    }

    pub fn begin_execution(&mut self) {
        self.end_step();
        self.mode = self.next_mode;
        (self.has_changed_common, self.has_changed_private) = (false, false);

        let (entries, is_keeping) = (&self.entries, self.keeping == Keeping::Yes);
        (self.common).retain(|index, _| {
            let entry = &entries[*index];
            is_keeping && entry.seems_constant() && Mode::Usual.shares(entry.it.class)
        });
        self.install(0);

        self.executions += 1;
        if !self.changed.is_empty() && self.executions.is_multiple_of(GROWTH_INTERVAL) {
            self.check_growth();
        }
    }

    pub fn begin_life(&mut self, machine: u8) -> u64 {
        let kept = (self.mode == Mode::Usual).then(|| self.kept.remove(&machine));
        let values = kept.flatten().unwrap_or_default();

        self.newest += 1;
        self.lives.insert(
            self.newest,
            Life {
                machine,
                values,
                has_started: false,
            },
        );
        self.newest
    }

    /// The life's values stay in place until another one runs, because its messages may still refer to them.
    pub fn end_life(&mut self, number: u64) {
        if self.running == number {
            self.end_step();
        }

        let mut life = self.lives.remove(&number).expect("a life ends once");
        if self.keeping == Keeping::Yes && self.mode == Mode::Usual {
            (life.values).retain(|index, _| self.entries[*index].seems_constant());
            self.kept.insert(life.machine, life.values);
        }
    }

    pub fn enter(&mut self, number: u64) {
        if self.running != number {
            // A check may have changed a value since the last step.
            for position in 0..self.changed.len() {
                self.note_if_changed(self.changed[position]);
            }
            self.install(number);
        }
    }

    fn install(&mut self, number: u64) {
        self.running = number;
        let life = self.lives.get(&number);

        for index in &self.changed {
            let entry = &self.entries[*index];
            let own = life.and_then(|life| life.values.get(index));
            let common = self
                .common
                .get(index)
                .filter(|_| self.mode.shares(entry.it.class));
            let value = own.or(common).unwrap_or(&entry.it.initial);

            self.seen[entry.offset..][..value.len()].copy_from_slice(value);
            let address = ptr::with_exposed_provenance_mut(entry.it.address);
            // SAFETY: the static is writable, the value has been in it before, and no node is running.
            unsafe { ptr::copy_nonoverlapping(value.as_ptr(), address, value.len()) };
        }
    }

    pub fn end_step(&mut self) {
        if let Some(life) = self.lives.get_mut(&self.running) {
            life.has_started = true;
        }

        let mut changed = Vec::new();
        for position in 0..self.blocks.len() {
            let block = &self.blocks[position];
            let (now, offset) = (memory(&block.addresses), block.offset);
            if *now != self.seen[offset..][..now.len()] {
                let entries = block.entries.clone();
                changed.extend(entries.filter(|index| self.note_if_changed(*index)));

                // The gaps may hold other data.
                self.seen[offset..][..now.len()].copy_from_slice(now);
            }
        }

        let is_watched = |index: &usize| matches!(self.entries[*index].it.class, Class::Watched(_));
        let (watched, others): (Vec<_>, Vec<_>) = changed.into_iter().partition(is_watched);
        for index in &watched {
            self.share_pointees(*index);
        }
        for index in others.into_iter().filter(|_| !watched.is_empty()) {
            self.suspect_guard(index);
        }
    }

    /// Assigns a static's new value to its owner, and returns whether there is one.
    fn note_if_changed(&mut self, index: usize) -> bool {
        let entry = &mut self.entries[index];
        let now = memory(&entry.addresses());
        let seen = &mut self.seen[entry.offset..][..now.len()];
        if now == seen {
            return false;
        }
        seen.copy_from_slice(now);

        for word in words(entry.it.address, now) {
            let is_address = (1 << 32..1 << 48).contains(&(word as u64));
            entry.owns_memory |= is_address && !self.executable.contains(&word);
            sanitizer::allow_leak(word);
        }

        if entry.it.class == Class::Shared {
            return false;
        }
        if let Class::Watched(reason) = entry.it.class {
            if reason == USED
                || ![0, self.running].contains(&std::mem::replace(&mut entry.writer, self.running))
            {
                report_watched(&entry.it.name, reason);
            }
            return true;
        }

        if !self.changed.contains(&index) {
            self.changed.push(index);
        }

        self.has_changed_private |= entry.it.class == Class::Private;
        let values = if self.mode.shares(entry.it.class) {
            self.has_changed_common = true;
            Some(&mut self.common)
        } else {
            self.lives.get_mut(&self.running).map(|it| &mut it.values)
        };
        match values {
            Some(values) => entry.is_rewritten |= values.insert(index, now.to_vec()).is_some(),
            // The destructor of a message may have freed what a kept value points to.
            None => self.kept.values_mut().for_each(|it| _ = it.remove(&index)),
        }
        true
    }

    /// A logger may live in a static.
    fn share_pointees(&mut self, index: usize) {
        let addresses = self.entries[index].addresses();
        for word in words(addresses.start, memory(&addresses)) {
            if let Some(pointee) = self.position_of(word).filter(|it| *it != index) {
                self.share(pointee, Class::Shared);
            }
        }
    }

    /// A service installs its logger under a `Once` or a flag, and a second attempt would panic.
    fn suspect_guard(&mut self, index: usize) {
        // SAFETY: a `Once` is one integer.
        let once = unsafe { std::mem::transmute::<Once, [u8; size_of::<Once>()]>(Once::new()) };

        let entry = &mut self.entries[index];
        match entry.it.class {
            Class::Shared => {}
            Class::Private | Class::Doubtful
                if entry.it.initial == once || entry.it.initial == [0] =>
            {
                self.has_shared_guard = true;
                self.share(
                    index,
                    Class::Watched("a node set it while it changed the whole process"),
                );
            }
            _ => entry.may_guard = true,
        }
    }

    fn share(&mut self, index: usize, class: Class) {
        (self.entries[index].it.class, self.entries[index].writer) = (class, self.running);
        self.changed.retain(|it| *it != index);
        self.common.remove(&index);
    }

    pub fn explain_panic(&self) -> Option<String> {
        let is_running = |it: &&Entry| {
            let (now, initial) = (memory(&it.addresses()), &it.it.initial[..]);
            let before = &self.seen[it.offset..][..now.len()];

            // The node is setting it for the first time, or a shared guard has kept it from doing so.
            it.may_guard && before == initial && (now != initial) != self.has_shared_guard
        };
        let name = &self.entries.iter().find(is_running)?.it.name;
        let cause = format!(
            "the first node to start has installed the process's logger, and has set its own copy of `{name}` along with it"
        );
        let help = format!(
            "help: install the logger before the test, or call `.shared_statics(&[{name:?}])`"
        );

        // A later panic is as likely to have nothing to do with that.
        if self.has_shared_guard && self.lives.get(&self.running)?.has_started {
            return Some(format!("\nnote: this may be because {cause}\n{help}"));
        }
        environment::report_error(&format!("a node panics, probably because {cause}"), &help);
        None
    }

    fn check_growth(&mut self) {
        let growth = (self.growth)();
        if growth != Growth::Small && self.keeping == Keeping::NotYet {
            self.keeping = Keeping::Yes;
            return;
        }

        let mut leaking = Vec::from_iter(self.changed.iter().map(|it| &self.entries[*it]));
        let what = match growth {
            Growth::Small | Growth::Large => return,
            Growth::TooManyDescriptors => "half of the file descriptors (see `ulimit -Hn`)",
            Growth::TooMuchMemory => {
                let is_keeping = self.keeping == Keeping::Yes;
                leaking.retain(|it| it.owns_memory && !(is_keeping && it.seems_constant()));
                "1 GiB of memory"
            }
        };

        let names = Vec::from_iter(leaking.iter().map(|it| &it.it.name));
        if !names.is_empty() {
            environment::report_text(format!(
                "a node's statics are never dropped, and some of these have leaked {what}: {names:?}\n\
                 help: pass those that all nodes may share to `.shared_statics`, or search in several shorter runs"
            ));
        }
    }

    fn position_of(&self, address: usize) -> Option<usize> {
        let after = self.entries.partition_point(|it| it.it.address <= address);
        (after.checked_sub(1)).filter(|it| self.entries[*it].addresses().contains(&address))
    }

    pub fn is_private(&self, address: usize) -> bool {
        let class = self
            .position_of(address)
            .map(|it| self.entries[it].it.class);
        class.is_some_and(|it| {
            !matches!(it, Class::Watched(_) | Class::Shared) && !self.mode.shares(it)
        })
    }

    pub fn sharing(&mut self) -> Sharing {
        // After a panic, the last step has not ended.
        if std::thread::panicking() {
            self.end_step();
        }

        let owns = |it: &usize| self.entries[*it].seems_constant();
        Sharing {
            has_changed: self.has_changed_common,
            has_changed_private: self.has_changed_private,
            has_kept: self.keeping == Keeping::Yes && self.changed.iter().any(owns),
        }
    }

    pub fn changed(&self, class: Class) -> Vec<String> {
        let changed = self.changed.iter().map(|it| &self.entries[*it].it);
        changed
            .filter(|it| it.class == class)
            .map(|it| it.name.clone())
            .collect()
    }

    pub fn unchecked(&self) -> Vec<String> {
        let is_unchecked = |it: &&Entry| match it.it.class {
            Class::Watched(reason) => it.owns_memory && reason != super::LOGGER,
            Class::Shared => false,
            _ => it.seems_constant() && self.keeping == Keeping::Yes,
        };
        let entries = self.entries.iter().filter(is_unchecked);
        entries.map(|it| it.it.name.clone()).collect()
    }

    pub fn stop_keeping(&mut self) -> bool {
        let was_keeping = self.keeping == Keeping::Yes;
        if was_keeping {
            self.keeping = Keeping::Never;
            self.kept.clear();
        }
        was_keeping
    }
}

fn report_watched(name: &str, reason: &str) {
    environment::report_text(format!(
        "the static `{name}` carries data between nodes or across a crash, and a node cannot have its own copy, \
         because {reason}\n\
         help: leave it to the nodes, or if sharing does no harm, as with a counter of IDs, call \
         `.shared_statics(&[{name:?}])`\n\
         {SERVER_HELP}"
    ));
}

/// The result must be gone before a static changes.
fn memory<'a>(addresses: &Range<usize>) -> &'a [u8] {
    let start = ptr::with_exposed_provenance(addresses.start);
    // SAFETY: the addresses are those of statics, or of the gaps between them, and last as long as the process.
    unsafe { slice::from_raw_parts(start, addresses.len()) }
}

/// Returns the aligned words in the bytes at an address.
fn words(address: usize, bytes: &[u8]) -> impl Iterator<Item = usize> {
    let padding = address.next_multiple_of(size_of::<usize>()) - address;
    let (words, _) = bytes.get(padding..).unwrap_or_default().as_chunks();
    words.iter().copied().map(usize::from_ne_bytes)
}

mod sanitizer {
    use std::ops::Range;

    #[cfg(address_sanitized)]
    unsafe extern "C" {
        safe fn __asan_unpoison_memory_region(address: usize, size: usize);
        safe fn __lsan_ignore_object(address: usize);
    }

    /// AddressSanitizer puts a forbidden zone after each static.
    pub fn allow_access(_addresses: &Range<usize>) {
        #[cfg(address_sanitized)]
        __asan_unpoison_memory_region(_addresses.start, _addresses.len());
    }

    /// What a static owns is no leak of the system's. Any word will do.
    pub fn allow_leak(_word: usize) {
        #[cfg(address_sanitized)]
        __lsan_ignore_object(_word);
    }
}
