use modelfuzz_loader::protocol::SECOND;

use super::*;

/// Reads the first of some files, which have names and texts.
fn read(files: &[(&str, &str)], options: &[(&str, &str)]) -> Result<ClusterFile, String> {
    let extra = options
        .iter()
        .map(|(name, value)| ((*name).to_owned(), (*value).to_owned()));
    let mut options = modelfuzz_core::Options::default();
    options.extra.extend(extra);
    let changes = Changes::new(&options)?;

    let surroundings = Surroundings {
        read: &|path| match files.iter().find(|(name, _)| *name == path) {
            Some((_, text)) => Ok((*text).to_owned()),
            None => Err(format!("no file {path}")),
        },
        environment: &|name| (name == "A").then(|| "/x".to_owned()),
    };
    source::read(files[0].0, &changes.set, &surroundings)?.complete(&changes)
}

fn parse(text: &str) -> Result<ClusterFile, String> {
    read(&[("c.toml", text)], &[])
}

const BASE: (&str, &str) = (
    "redis/base.toml",
    "time.per_tick = '{var.size}ms'
     server.command = ['{var.program}', '{port}']
     faults.enable = ['tear', 'clock-jump']
     known_failures.a = { signature = 'old', reason = 'bug 1' }
     [variables]
     program = 'redis'
     size = 5
     [operations]
     set = 'SET {key} {value}'
     get = 'GET {key}'",
);

fn weights(file: &ClusterFile) -> Vec<String> {
    let operations = file.plans.operations.iter();
    Vec::from_iter(operations.map(|found| format!("{} {}", found.name, found.weight)))
}

/// Returns the paths and contents of the repository's files with an extension.
fn repository_files(extension: &str) -> Vec<(String, String)> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../..");
    let mut pending = Vec::from(
        [
            "README.md",
            "benches",
            "crates/servers/server",
            "docs",
            "targets/servers",
            "tests",
        ]
        .map(|name| root.join(name)),
    );

    let mut files = Vec::new();
    while let Some(path) = pending.pop() {
        if path.is_dir() && !["bin", "target"].iter().any(|name| path.ends_with(name)) {
            pending.extend(path.read_dir().unwrap().map(|entry| entry.unwrap().path()));
        } else if path.extension().is_some_and(|found| found == extension) {
            files.push((
                path.display().to_string(),
                fs::read_to_string(&path).unwrap(),
            ));
        }
    }
    files
}

#[test]
fn all_cluster_files_in_the_repository_load() {
    let surroundings = Surroundings {
        read: &|path| Ok(fs::read_to_string(path).unwrap()),
        environment: &|name| Some(name.to_owned()),
    };

    let mut files = repository_files("toml");
    files.retain(|(_, text)| text.contains("[server]") || text.contains("extends ="));
    // .ci/steps/servers tests the files that need an import.
    files.retain(|(path, text)| !(path.clone() + text).contains("imported.toml"));
    assert!(files.len() > 50, "only {} files", files.len());

    for (path, _) in files {
        let mut file = source::read(&path, &[], &surroundings)
            .unwrap()
            .complete(&Changes::default())
            .unwrap();
        file.directory = Path::new(&path).with_file_name("");
        let nodes = file.node_count(3).unwrap();
        initial_files::first_disk(&file, &file.machines(3)[0], nodes).unwrap();
    }
}

/// Most examples show only a few keys, so they extend a minimal file.
#[test]
fn the_examples_in_the_guides_are_valid() {
    let mut examples = 0;

    for (path, text) in repository_files("md") {
        for rest in text.split("```toml cluster\n").skip(1) {
            let mut example = rest.split_once("```").unwrap().0.to_owned();
            if !example.contains("extends =") {
                example.insert_str(0, "extends = 'cluster.toml'\n");
            }

            let is_http = example.contains("GET /") || example.contains("POST /");
            let protocol = if is_http { "http" } else { "redis" };
            let base = format!(
                "server.command = ['server']
                 client.protocol = '{protocol}'
                 arguments.to = 'node'
                 bootstrap.requests = [{{ send = 'all GET /id', save.id = '.' }}]
                 operations.put = 'PUT /{{to}}'"
            );

            let file = read(&[("example.toml", &example), ("cluster.toml", &base)], &[]);
            if let Err(error) = file.and_then(|file| file.node_count(6)) {
                panic!("{path}: {error}\n{example}");
            }
            examples += 1;
        }
    }

    assert!(examples > 10, "only {examples} examples");
}

#[test]
fn placeholders_are_replaced() {
    let mut file = parse("server.command = ['server']").unwrap();
    file.directory = "/home/user/project".into();

    let text = "{port} {data_dir}/{node} {port.n1} {number} {here}/a {here}/../../b";
    assert_eq!(
        file.fill(text, NodeId(1)),
        "7002 /node/n2 7001 2 /here/a /here.2/b"
    );
}

#[test]
fn the_date_sets_the_wall_clock() {
    for (date, seconds) in [("2024-02-29", 1_709_164_800), ("2028-12-31", 1_861_833_600)] {
        let file = parse(&format!("server.command = ['x']\ntime.start_date = {date}")).unwrap();
        assert_eq!(file.start_date(), seconds * SECOND);
    }
}

#[test]
fn environment_variables_are_replaced() {
    let file = parse("server.command = ['{env.A}/b', '{env.A}', '{port}']").unwrap();
    assert_eq!(file.server.command, ["/x/b", "/x", "{port}"]);
    assert_eq!(
        parse("check.api = '{env.B}'").unwrap_err(),
        "c.toml:1: `check.api`: the environment variable `B` is not set"
    );
}

#[test]
fn the_command_line_replaces_the_defaults_of_variables() {
    let file = read(&[BASE], &[]).unwrap();
    assert_eq!(
        (file.time.per_tick.0, &*file.server.command[0]),
        (5, "redis")
    );

    let file = read(&[BASE], &[("set", "size=1,program=/a=b")]).unwrap();
    assert_eq!(
        (file.time.per_tick.0, &*file.server.command[0]),
        (1, "/a=b")
    );

    let error = |value| read(&[BASE], &[("set", value)]).unwrap_err();
    assert!(error("sise=1").contains("did you mean `size`?"));
    assert!(error("size").contains("expected NAME=VALUE"));
    assert!(
        parse("check.api = '{var.b}'")
            .unwrap_err()
            .contains("variable `b`")
    );
}

#[test]
fn a_variable_can_be_repeated() {
    let file = |count| {
        parse(&format!(
            "variables.a = 'xy'\nserver.command = ['{{var.a*{count}}}']"
        ))
    };
    assert_eq!(file("3").unwrap().server.command, ["xyxyxy"]);
    assert!(file("many").unwrap_err().contains("invalid count `many`"));
}

#[test]
fn a_file_replaces_the_keys_and_entries_of_the_file_that_it_extends() {
    let text = "operations.add = 'INCR {key}'
                operations.set = { request = 'SET {key} 1', weight = 3 }
                extends = 'base.toml'
                faults.enable = []
                variables.size = 1";
    let file = read(&[("redis/small.toml", text), BASE], &[]).unwrap();

    assert_eq!(
        (file.time.per_tick.0, &*file.server.command[0]),
        (1, "redis")
    );
    assert!(file.faults.enable.is_empty());
    assert_eq!(weights(&file), ["get 10", "add 10", "set 3"]);
}

#[test]
fn errors_name_the_file_that_has_the_mistake() {
    let error = |own: &str, base: &str| {
        let own = format!("extends = 'b.toml'\n{own}");
        let base = format!("server.command = ['x']\n\n{base}");
        read(&[("a.toml", &own), ("b.toml", &base)], &[]).unwrap_err()
    };

    for (mistake, own, base) in [
        ("operations.get = '{x}'", "a.toml:2: ", "b.toml:3: "),
        ("time.per_tick = 'long'", "a.toml:2: ", "b.toml:3: "),
        (
            "time.per_tick = ",
            "a.toml: TOML parse error at line 2",
            "b.toml: TOML parse error at line 3",
        ),
    ] {
        assert!(
            error(mistake, "").starts_with(own),
            "{}",
            error(mistake, "")
        );
        assert!(
            error("", mistake).starts_with(base),
            "{}",
            error("", mistake)
        );
    }

    assert!(error("", "extends = 'a.toml'").contains("a.toml extends itself"));
    assert!(error("", "extends = '../c.toml'").contains("in the same directory"));
}

#[test]
fn the_command_line_turns_off_faults_and_operations() {
    let options = [
        ("disable", "get,crash lose"),
        ("known-failure", "a b -- bug 2,c+d -- bug 3"),
    ];
    let file = read(&[BASE], &options).unwrap();

    assert_eq!(weights(&file), ["set 10", "get 0"]);
    assert_eq!(file.disabled.to_string(), "crash lose");
    let optional = ["clock-jump", "client", "await", "sleep", "compare"]
        .map(|word| fault_table().kind(word).unwrap());
    assert_eq!(file.optional_choices(), optional);
    let known = file.suppressions.entries.iter();
    let known = Vec::from_iter(known.map(|entry| format!("{}: {}", entry.pattern, entry.reason)));
    assert_eq!(known, ["old: bug 1", "a b: bug 2", "c+d: bug 3"]);

    for value in ["lost", "lost -- ", " -- bug", "lost -- one, two"] {
        let error = read(&[BASE], &[("known-failure", value)]).unwrap_err();
        assert!(error.contains("expected 'TEXT -- REASON'"), "{error}");
    }

    let error = read(&[BASE], &[("disable", "got")]).unwrap_err();
    assert!(
        error.contains("`got`") && error.ends_with("`get`?"),
        "{error}"
    );
}

#[test]
fn roles_are_numbered_in_order_and_inherit_key_by_key() {
    let base = "server = { command = ['a'], environment = { A = '1', B = '1' } }
        roles.job = { kind = 'job', command = ['j'] }
        roles.z = { count = 2, environment.B = '2' }
        roles.c.kind = 'client'
        roles.y.command = ['y']";
    let own = "extends = 'base.toml'\nnodes = 5\n[roles.x]\n[roles.z]\nenvironment.A = '3'";
    let file = read(&[("c.toml", own), ("base.toml", base)], &[]).unwrap();

    let describe = |machine: &roles::Machine| {
        let server = &machine.role.server;
        let values = String::from_iter(server.environment.values().cloned());
        format!("{machine}: {}{values}", server.command.concat())
    };
    assert_eq!(
        Vec::from_iter(file.machines(5).iter().map(describe)).join(", "),
        "n1: a11, n2 (z1): a32, n3 (z2): a32, n4 (y): y11, n5 (x): a11, c: 11, job: j11"
    );
    assert_eq!(parse(base).unwrap().node_count(7), Ok(3));
}

#[test]
fn mistakes_in_roles_name_their_keys() {
    for (lines, expected) in [
        ("roles.a.count = 0", "`roles.a.count`: invalid value"),
        ("roles.a.count = 99", "found 99 machines"),
        ("roles.a.command = 1", "`roles.a.command`: invalid type"),
        ("roles.a.comand = []", "did you mean `command`?"),
        ("roles.a.server = {}", "unknown key `roles.a.server`"),
        ("server.count = 2", "`count` in `[roles.NAME]`"),
        (
            "roles = { a = {}, b.host_names = ['n1'] }\noperations.get = '$ get {node}'",
            "would not reach it",
        ),
        (
            "roles = { a = {}, b.port = 1 }\nbootstrap.spare_nodes = ['b']",
            "with a `port` must run",
        ),
        ("roles.n2 = {}", "invalid name"),
        (
            "roles = { a.count = 2, a1 = {} }",
            "also uses the name `a1`",
        ),
        ("nodes = 1\nroles.a.count = 2", "the roles have 2 servers"),
        ("roles.a.kind = 'job'", "expected a `command` or an `image`"),
        ("roles.a = { kind = 'client', port = 1 }", "not a server"),
        ("roles.a.after = ['b']", "unknown role `b`"),
        (
            "roles = { a.after = ['b'], b.after = ['a'] }",
            "never start: a, b",
        ),
        (
            "roles = { a.after = ['b'], b.kind = 'client' }",
            "starts last",
        ),
        (
            "roles = { a.port = 1, b.command = ['{port}'] }",
            "n2 has no port",
        ),
        (
            "roles = { a.port = 1, b = {} }\nclient.called_nodes = ['b']",
            "n2 has no port",
        ),
        (
            "roles.store = {}\nclient.called_nodes = ['stor']",
            "did you mean `store`?",
        ),
        (
            "roles.a = { kind = 'client', command = ['a'] }\nclient.command = ['b']",
            "already runs",
        ),
    ] {
        let file = parse(&format!("server.command = ['x']\n{lines}"));
        let error = file.and_then(|file| file.node_count(3)).unwrap_err();
        assert!(error.contains(expected), "{lines}\n{error}");
    }
}

#[test]
fn variables_are_expanded_after_parsing() {
    let text = r#"# This line is a comment: {env.NOT_SET_ANYWHERE}
        server.command = ["{var.name}", "{var.name|json}", "{var.path}", "{{env.B}}"]
        variables = { name = 'a"b', path = "{env.A}/{node}" }"#;
    let file = parse(text).unwrap();

    let words = file
        .server
        .command
        .iter()
        .map(|word| file.fill(word, NodeId(0)));
    assert_eq!(
        Vec::from_iter(words),
        [r#"a"b"#, r#""a\"b""#, "/x/n1", "{env.B}"]
    );
}

#[test]
fn copied_files_keep_their_own_braces() {
    let file = parse("server.command = ['x']").unwrap();
    let fill = |text| file.fill_copy(text, NodeId(0), 3);

    assert_eq!(
        fill("${HOME} {{x}} {node.id} {{node}} {port.n2}").unwrap(),
        "${HOME} {{x}} {node.id} {node} 7002"
    );
    assert!(fill("{port.n9}").unwrap_err().contains("unknown node `n9`"));
}

#[test]
fn errors_have_a_location_and_say_what_to_do() {
    for (line, expected) in [
        ("timout = 5", "did you mean `per_timeout` in `[time]`?"),
        ("time.per_tik = '1s'", "did you mean `per_tick`?"),
        ("server.protocol = 'http'", "`protocol` in `[client]`?"),
        ("server.nodes = 3", "`nodes` at the top level?"),
        ("bootstrap.requests = [{ sent = 'x' }]", "mean `send`?"),
        ("client.command = ['{nod}']", "did you mean `node`?"),
        ("server.environment.A = '{port.n9}'", "from n1 to n3"),
        ("server.files.a = '{node|hex}'", "invalid encoding"),
        ("roles.a.command = ['{port.n4}']", "unknown node `n4`"),
        ("client = ['python3']", "expected a table"),
        (
            "time.per_tick = 500",
            "`time.per_tick`: expected a duration",
        ),
        ("nodes = 300", "invalid value 300: expected 1 to "),
        ("faults.max_corrupted_nodes = 300", "from 0 to 255"),
        ("time.per_tick = '0s'", "at least"),
        ("time.per_timeout = '0s'", "at least"),
        ("time.per_tick = '10us'", "whole milliseconds"),
        ("check.log_format = 'a'", "without `check.spec`"),
        ("faults.enable = ['tears']", "did you mean `tear`?"),
        ("bootstrap.requests = ['JOIN']", "invalid request `JOIN`"),
        ("bootstrap.requests = ['x JOIN']", "invalid node `x`"),
        ("known_failures.a.signature = 'x'", "`reason`"),
        ("known_failures.a.reason = ' '", "`reason` is empty"),
        ("known_failures.a.reason = 'x'", "exactly one of"),
    ] {
        let file = parse(&format!("server.command = ['x']\n{line}"));
        let error = file.and_then(|file| file.node_count(3)).unwrap_err();
        assert!(
            error.starts_with("c.toml:2: ") && error.contains(expected),
            "{line}: {error}"
        );
    }

    assert!(parse("").unwrap_err().contains("`server.command`"));
}
