use super::*;

/// Reads the first of some files, which have names and texts.
fn read(files: &[(&str, &str)], options: &[(&str, &str)]) -> Result<ClusterFile, String> {
    let extra = options
        .iter()
        .map(|(name, value)| ((*name).to_owned(), (*value).to_owned()));
    let changes = Changes::new(&modelfuzz_core::Options {
        extra: extra.collect(),
        ..Default::default()
    })?;

    let surroundings = Surroundings {
        read: &|path| match files.iter().find(|(name, _)| *name == path) {
            Some((_, text)) => Ok((*text).to_owned()),
            None => Err(format!("no file {path}")),
        },
        environment: &|name| (name == "A").then(|| "/x".to_owned()),
    };
    let source = Source::read(files[0].0, &changes.set, &surroundings)?;
    ClusterFile::parse(&source, &changes)
}

fn parse(text: &str) -> Result<ClusterFile, String> {
    read(&[("c.toml", text)], &[])
}

const BASE: (&str, &str) = (
    "redis/base.toml",
    "nodes = {var.size}
     command = ['{var.program}', '{port}']
     choices = ['tear', 'jump']
     ignore = ['old']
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

/// Most examples show only a few keys, so they extend a minimal file.
#[test]
fn the_examples_in_the_guides_are_valid() {
    let mut examples = 0;

    for guide in fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs")).unwrap() {
        let path = guide.unwrap().path();
        if path.extension().is_none_or(|extension| extension != "md") {
            continue;
        }

        let text = fs::read_to_string(&path).unwrap();
        for rest in text.split("```toml cluster\n").skip(1) {
            let mut example = rest.split_once("```").unwrap().0.to_owned();
            if !example.starts_with("extends") {
                example.insert_str(0, "extends = 'cluster.toml'\n");
            }

            let is_http = example.contains("GET /") || example.contains("POST /");
            let protocol = if is_http { "http" } else { "redis" };
            let base = format!(
                "command = ['server']
                 protocol = '{protocol}'
                 arguments.to = 'node'
                 form = [{{ send = 'all GET /id', save = 'id' }}]
                 operations.put = 'PUT /{{to}}'"
            );

            if let Err(error) = read(&[("example.toml", &example), ("cluster.toml", &base)], &[]) {
                panic!("{}: {error}\n{example}", path.display());
            }
            examples += 1;
        }
    }

    assert!(examples > 10, "only {examples} examples");
}

#[test]
fn placeholders_are_replaced() {
    let mut file = parse("command = ['server']").unwrap();
    file.folder = "/home/user/project".into();

    let text = "{port} {folder}/{node} {port.n1} {number} {here}/a {here}/../../b";
    assert_eq!(
        file.fill(text, NodeId(1)),
        "7002 /node/n2 7001 2 /here/a /here.2/b"
    );
}

#[test]
fn the_date_sets_the_wall_clock() {
    for (date, seconds) in [("2024-02-29", 1_709_164_800), ("2028-12-31", 1_861_833_600)] {
        let file = parse(&format!("command = ['x']\ndate = {date}")).unwrap();
        assert_eq!(file.start_date(), seconds * SECOND);
    }
}

#[test]
fn environment_variables_are_replaced() {
    let file = parse("command = ['{env.A}/b', '{env.A}', '{port}']").unwrap();
    assert_eq!(file.command, ["/x/b", "/x", "{port}"]);
    assert_eq!(
        parse("{env.B}").unwrap_err(),
        "c.toml: the environment variable `B` is not set"
    );
}

#[test]
fn the_command_line_replaces_the_defaults_of_variables() {
    let file = read(&[BASE], &[]).unwrap();
    assert_eq!((file.nodes, &*file.command[0]), (Some(5), "redis"));

    let file = read(&[BASE], &[("set", "size=1,program=/a=b")]).unwrap();
    assert_eq!((file.nodes, &*file.command[0]), (Some(1), "/a=b"));

    let error = |value| read(&[BASE], &[("set", value)]).unwrap_err();
    assert!(error("sise=1").contains("`sise` in `--set`: expected one of program, size"));
    assert!(error("size").contains("expected NAME=VALUE"));
    assert!(parse("a = '{var.b}'").unwrap_err().contains("`{var.b}`"));
}

#[test]
fn a_variable_can_be_repeated() {
    let file = |count| {
        parse(&format!(
            "variables.a = 'xy'\ncommand = ['{{var.a*{count}}}']"
        ))
    };
    assert_eq!(file("3").unwrap().command, ["xyxyxy"]);
    assert!(file("many").unwrap_err().contains("invalid count `many`"));
}

#[test]
fn a_file_replaces_the_keys_and_entries_of_the_file_that_it_extends() {
    let text = "operations.add = 'INCR {key}'
                operations.set = { request = 'SET {key} 1', weight = 3 }
                extends = 'base.toml'
                choices = []
                variables.size = 1";
    let file = read(&[("redis/small.toml", text), BASE], &[]).unwrap();

    assert_eq!((file.nodes, &*file.command[0]), (Some(1), "redis"));
    assert!(file.choices.is_empty());
    assert_eq!(weights(&file), ["get 10", "add 10", "set 3"]);
}

#[test]
fn errors_name_the_file_that_has_the_mistake() {
    let error = |own: &str, base: &str| {
        let own = format!("extends = 'b.toml'\n{own}");
        let base = format!("command = ['x']\n\n{base}");
        read(&[("a.toml", &own), ("b.toml", &base)], &[]).unwrap_err()
    };

    for (mistake, own, base) in [
        ("operations.get = '{x}'", "a.toml:2: ", "b.toml:3: "),
        (
            "tick = 'long'",
            "a.toml: TOML parse error at line 2",
            "b.toml: TOML parse error at line 3",
        ),
        (
            "tick = ",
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
    assert!(error("", "extends = '../c.toml'").contains("in the same folder"));
}

#[test]
fn the_command_line_turns_off_faults_and_operations() {
    let options = [("without", "get,crash lose"), ("ignore", "a b,c+d")];
    let file = read(&[BASE], &options).unwrap();

    assert_eq!(weights(&file), ["set 10", "get 0"]);
    assert_eq!(file.left_out.to_string(), "crash lose");
    let optional = ["jump", "client", "await"].map(|word| fault_table().kind(word).unwrap());
    assert_eq!(file.optional_choices(), optional);
    assert_eq!(file.ignore, ["old", "a b", "c+d"]);

    let error = read(&[BASE], &[("without", "got")]).unwrap_err();
    assert!(
        error.contains("`got`") && error.ends_with("get, set"),
        "{error}"
    );
}

#[test]
fn one_node_can_have_its_own_command() {
    let file = parse("command = ['a']\n[commands]\nn3 = ['b']").unwrap();
    assert_eq!(
        [0, 2].map(|node| file.command(NodeId(node))),
        [["a"], ["b"]]
    );
}

#[test]
fn errors_name_the_wrong_part() {
    let error = |text| parse(text).unwrap_err();
    assert!(error("command = []").contains("`command` is empty"));
    assert!(error("command = ['x']\nlog_format = 'a'").contains("without `spec`"));
    let fourth = parse("command = ['x']\ncommands.n4 = ['y']").unwrap();
    assert!(fourth.node_count(3).unwrap_err().contains("`commands.n4`"));
    assert!(error("comand = ['x']").contains("unknown field `comand`"));
    assert!(
        error("command = ['x']\nchoices = ['crash']")
            .contains("`crash` in `choices`: expected one of disk, late")
    );
    assert!(error("command = ['x']\nform = ['JOIN']").contains("invalid request `JOIN`"));
    assert!(error("command = ['x']\nform = ['x JOIN']").contains("invalid node `x`"));
}
