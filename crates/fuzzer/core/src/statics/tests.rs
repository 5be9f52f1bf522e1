use std::sync::atomic::{AtomicU8, AtomicUsize, Ordering::Relaxed};

use super::table::Table;
use super::{Class, Growth, Mode, Static};
use crate::environment;

fn describe<T>(name: &str, value: &T, class: Class) -> Static {
    Static {
        name: name.to_owned(),
        address: std::ptr::from_ref(value).expose_provenance(),
        initial: vec![0; size_of::<T>()],
        class,
    }
}

fn table(statics: Vec<Static>, growth: fn() -> Growth) -> Table {
    environment::reset();
    // SAFETY: the values are atomics, and outlive the table.
    unsafe { Table::new(statics, 0..0, growth) }
}

fn start(table: &mut Table, machine: u8, step: impl FnOnce()) -> u64 {
    let life = table.begin_life(machine);
    table.enter(life);
    step();
    table.end_step();
    life
}

#[test]
fn the_guard_of_a_logger_stays_set_for_all_nodes() {
    let ([logger, sink, identity], guard) = (<[AtomicUsize; 3]>::default(), AtomicU8::new(0));
    let statics = vec![
        describe("logger", &logger, Class::Watched("")),
        describe("identity", &identity, Class::Private),
        describe("sink", &sink, Class::Private),
        describe("guard", &guard, Class::Private),
    ];
    let table = &mut table(statics, || Growth::Small);

    start(table, 0, || {
        logger.store((&raw const sink).addr(), Relaxed);
        sink.store(1, Relaxed);
        identity.store(1, Relaxed);
        guard.store(1, Relaxed);
    });
    start(table, 1, || {
        assert_eq!((guard.load(Relaxed), identity.load(Relaxed)), (1, 0));
        assert_eq!(sink.fetch_add(1, Relaxed), 1);
    });
    assert_eq!(environment::error(), None);

    start(table, 2, || logger.store(2, Relaxed));
    assert!(environment::error().unwrap().contains("`logger` carries"));
}

#[test]
fn a_machine_keeps_a_constant_once_the_process_has_grown() {
    const POINTER: usize = 1 << 40;
    let [constant, variable] = &<[AtomicUsize; 2]>::default();
    let statics = [constant, variable].map(|it| describe("", it, Class::Private));
    let table = &mut table(statics.into(), || Growth::Large);

    let live = |table: &mut Table, machine: u8| {
        table.begin_execution();
        let mut found = [0; 2];
        let life = start(table, machine, || {
            found = [constant, variable].map(|it| it.swap(POINTER, Relaxed));
        });
        variable.store(POINTER + 8, Relaxed);
        table.end_life(life);
        found
    };

    let lives = Vec::from_iter((0..20).map(|_| live(table, 0)));
    assert_eq!((lives[1], lives[19]), ([0, 0], [POINTER, 0]));
    assert_eq!(live(table, 1), [0, 0]);

    table.next_mode = Mode::Strict;
    assert_eq!(live(table, 0), [0, 0]);
    table.next_mode = Mode::Usual;
    assert_eq!(live(table, 0), [POINTER, 0]);

    assert!(table.stop_keeping());
    assert_eq!([live(table, 0), live(table, 0)], [[0, 0]; 2]);
}
