//! Loader tests: module order, standard modules, inner modules and errors.

use super::*;
use tempfile::TempDir;

fn module(name: &str, body: &str) -> (String, String) {
    (
        format!("{name}.tla"),
        format!("---- MODULE {name} ----\n{body}\n====\n"),
    )
}

fn memory(files: &[(&str, &str)]) -> Memory {
    Memory::new(
        files
            .iter()
            .map(|(name, body)| module(name, body))
            .collect(),
    )
}

#[track_caller]
fn loaded(files: &[(&str, &str)], root: &str) -> LoadedModules {
    match load_modules(&memory(files), root) {
        Ok(loaded) => loaded,
        Err((sources, errors)) => {
            panic!(
                "{}",
                errors
                    .iter()
                    .map(|error| error.render(&sources))
                    .collect::<String>()
            )
        }
    }
}

fn order(loaded: &LoadedModules) -> Vec<&str> {
    loaded
        .modules
        .iter()
        .map(|module| &*module.name.name)
        .collect()
}

/// Returns the printed errors of a spec that cannot be loaded.
#[track_caller]
fn errors(loader: &dyn super::Loader, root: &str) -> String {
    let (sources, errors) = load_modules(loader, root).unwrap_err();
    errors.iter().map(|error| error.render(&sources)).collect()
}

#[test]
fn modules_follow_their_dependencies() {
    let files = [
        ("Root", "EXTENDS A, B\nI == INSTANCE C"),
        ("A", "EXTENDS B"),
        ("B", ""),
        ("C", "X == LET J == INSTANCE D IN J!x"),
        ("D", "x == 1"),
    ];

    let loaded = loaded(&files, "Root.tla");
    assert_eq!(order(&loaded), ["B", "A", "D", "C", "Root"]);
    assert_eq!(&*loaded.modules[loaded.root].name.name, "Root");
    assert_eq!(&*self::loaded(&files, "D").modules[0].name.name, "D");
}

#[test]
fn standard_modules_are_named_and_not_read() {
    let files = [
        ("Root", "EXTENDS Naturals, A, TLC"),
        ("A", "EXTENDS Sequences, Naturals"),
        ("Naturals", "unreadable"),
    ];

    let loaded = loaded(&files, "Root.tla");
    assert_eq!(order(&loaded), ["A", "Root"]);
    assert_eq!(
        loaded
            .standard
            .iter()
            .map(|name| &**name)
            .collect::<Vec<_>>(),
        ["Naturals", "Sequences", "TLC"]
    );
}

#[test]
fn inner_modules_hide_files() {
    let files = [
        (
            "Root",
            "---- MODULE A ----\nEXTENDS B\n====\nI == INSTANCE A",
        ),
        ("A", "not a module"),
        ("B", ""),
    ];
    assert_eq!(order(&loaded(&files, "Root.tla")), ["B", "Root"]);
}

#[test]
fn an_inner_module_is_visible_only_in_its_outer_module() {
    let files = [
        ("Root", "EXTENDS B\n---- MODULE A ----\n====\n"),
        ("B", "EXTENDS A"),
        ("A", ""),
    ];
    assert_eq!(order(&loaded(&files, "Root.tla")), ["A", "B", "Root"]);
}

#[test]
fn modules_may_follow_the_root_in_its_file() {
    let (name, root) = module("Root", "EXTENDS A");
    let (_, a) = module("A", "EXTENDS B");
    let (_, b) = module("B", "x == 1");
    let loader = Memory::new(vec![(
        name,
        format!("{root}notes\n{b}\nmore notes {a}\n{a}"),
    )]);

    let loaded = load_modules(&loader, "Root.tla").unwrap();
    assert_eq!(order(&loaded), ["B", "A", "Root"]);
    assert!(loaded.modules.iter().all(|module| module.span.file.0 == 0));
}

#[test]
fn modules_may_follow_an_extended_module_in_its_file() {
    let (name, outer) = module("Outer", "EXTENDS Helper");
    let (_, helper) = module("Helper", "x == 1");
    let loader = Memory::new(vec![
        module("Root", "EXTENDS Outer"),
        (name, format!("{outer}\n{helper}")),
    ]);

    let loaded = load_modules(&loader, "Root.tla").unwrap();
    assert_eq!(order(&loaded), ["Helper", "Outer", "Root"]);
}

#[test]
fn a_missing_module_is_reported_where_it_is_needed() {
    let expected = "\
error: there is no module `Protocoll`
 --> Root.tla:2:9
  |
2 | EXTENDS Protocoll
  |         ^^^^^^^^^
  |
  = note: did you mean `Protocol`?
  = note: searched for `Protocoll.tla` in memory
error: there is no module `Naturls`
 --> Root.tla:3:15
  |
3 | I == INSTANCE Naturls
  |               ^^^^^^^
  |
  = note: did you mean `Naturals`?
  = note: searched for `Naturls.tla` in memory
";

    let loader = memory(&[
        ("Root", "EXTENDS Protocoll\nI == INSTANCE Naturls"),
        ("Protocol", ""),
    ]);
    assert_eq!(errors(&loader, "Root.tla"), expected);
}

#[test]
fn a_missing_root_is_reported() {
    let expected = "\
error: no such file: `Rot.tla`
 = note: did you mean `Root`?
 = note: searched for `Rot.tla` in memory
";
    assert_eq!(errors(&memory(&[("Root", "")]), "Rot.tla"), expected);
}

#[test]
fn a_module_that_is_missing_twice_is_reported_once() {
    let loader = memory(&[("Root", "EXTENDS A, Z"), ("A", "EXTENDS Z")]);
    assert_eq!(
        errors(&loader, "Root.tla")
            .matches("there is no module `Z`")
            .count(),
        1
    );
}

#[test]
fn cycles_are_shown_with_their_links() {
    let expected = "\
error: module `A` depends on itself
 --> C.tla:2:15
  |
2 | I == INSTANCE A
  |               ^
  |
 ::: A.tla:2:9
  |
2 | EXTENDS B
  |         - `A` depends on `B`
  |
 ::: B.tla:2:9
  |
2 | EXTENDS C
  |         - `B` depends on `C`
";

    let loader = memory(&[
        ("Root", "EXTENDS A"),
        ("A", "EXTENDS B"),
        ("B", "EXTENDS C"),
        ("C", "I == INSTANCE A"),
    ]);
    assert_eq!(errors(&loader, "Root.tla"), expected);

    assert!(
        errors(&memory(&[("Root", "EXTENDS Root")]), "Root.tla")
            .starts_with("error: module `Root` depends on itself")
    );
}

#[test]
fn module_name_must_match_file_name() {
    let (_, text) = module("Other", "");
    let loader = Memory::new(vec![
        module("Root", "EXTENDS A"),
        ("A.tla".to_owned(), text),
    ]);

    let expected = "\
error: this module is named `Other`, but its file is `A.tla`
 --> A.tla:1:13
  |
1 | ---- MODULE Other ----
  |             ^^^^^
  |
 ::: Root.tla:2:9
  |
2 | EXTENDS A
  |         - needed here
  |
  = note: a module must have the same name as its file
";
    assert_eq!(errors(&loader, "Root.tla"), expected);
}

#[test]
fn syntax_errors_of_several_modules_are_reported_together() {
    let loader = memory(&[("Root", "EXTENDS A, B"), ("A", "x == )"), ("B", "y == (")]);
    let text = errors(&loader, "Root.tla");
    assert!(
        text.contains("A.tla:2:6") && text.contains("B.tla:3:1"),
        "{text}"
    );
}

#[test]
fn a_long_chain_of_modules_loads() {
    let mut files = vec![module("M5000", "")];
    for index in 0..5_000 {
        let body = format!("EXTENDS M{}", index + 1);
        files.push(module(&format!("M{index}"), &body));
    }

    let loaded = load_modules(&Memory::new(files), "M0").unwrap();
    assert_eq!(loaded.modules.len(), 5_001);
}

fn directory(files: &[(&str, &[u8])]) -> TempDir {
    let directory = TempDir::new().unwrap();
    for (file, bytes) in files {
        fs::write(directory.path().join(file), bytes).unwrap();
    }
    directory
}

#[test]
fn directories_are_searched_in_order() {
    let first = directory(&[("Root.tla", b"---- MODULE Root ----\nEXTENDS A\n====")]);
    let second = directory(&[
        ("A.tla", b"---- MODULE A ----\n====\n"),
        ("Root.tla", b"never read"),
        ("Aa.txt", b""),
    ]);
    let (first, second) = (first.path(), second.path());
    let loader = Directories::new(vec![first.to_owned(), second.to_owned()]);

    let loaded = load_modules(&loader, "Root.tla").unwrap();
    assert_eq!(order(&loaded), ["A", "Root"]);

    let text = errors(&loader, "Rooot.tla");
    assert!(text.contains("did you mean `Root`?"), "{text}");
    let places = format!("in `{}`, `{}`", first.display(), second.display());
    assert!(text.contains(&places), "{text}");
}

#[test]
fn files_that_are_not_utf8_are_reported() {
    let directory = directory(&[
        ("Root.tla", b"---- MODULE Root ----\nEXTENDS A\n===="),
        ("A.tla", b"---- MODULE A ----\n\\* caf\xe9\n====\n"),
    ]);
    let loader = Directories::new(vec![directory.path().to_owned()]);

    let text = errors(&loader, "Root.tla");
    assert!(text.starts_with("error: `"), "{text}");
    assert!(
        text.contains("A.tla` is not valid UTF-8: invalid byte in line 2, at byte 25 of the file"),
        "{text}"
    );
    assert!(text.contains("2 | EXTENDS A\n"), "{text}");
}

#[test]
fn a_snapshot_caches_file_contents() {
    let directory = directory(&[("M.tla", b"first")]);
    let snapshot = Snapshot::new(Directories::new(vec![directory.path().to_owned()]));
    let text = || snapshot.load("M.tla").map(|found| found.unwrap().1);
    assert_eq!(text().as_deref(), Some("first"));

    fs::write(directory.path().join("M.tla"), "second").unwrap();
    assert_eq!(text().as_deref(), Some("first"));
    assert!(snapshot.load("N.tla").is_none());
}
