//! Runs servers from container images, which the tests assemble from the host's programs.

#![cfg(test)]
#![cfg(all(feature = "built-in-targets", target_os = "linux"))]
#![cfg(all(target_arch = "x86_64", target_env = "gnu"))]

use std::fs;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::PathBuf;
use std::process::Command;

use serde_json::json;
use tempfile::TempDir;

/// A directory with the root file system `root`, which has a shell and a few tools.
struct Project(TempDir);

impl Project {
    fn new() -> Project {
        let project = Project(tempfile::tempdir().unwrap());
        project.shell(
            r#"mkdir -p root/bin
            for name in sh bash cat ls mkdir sleep sync id; do cp "$(which $name)" root/bin; done
            ldd root/bin/* | grep -o '[[:space:]]/[^ ]*' | sort -u | xargs cp --parents -t root"#,
        );
        project
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    fn write(&self, name: &str, text: &str) {
        let path = self.path(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(&path, text).unwrap();
        fs::set_permissions(path, fs::Permissions::from_mode(0o755)).unwrap();
    }

    fn shell(&self, script: &str) -> String {
        let mut command = Command::new("sh");
        let output = command
            .args(["-ec", script])
            .current_dir(self.path(""))
            .output();
        let output = output.unwrap();
        assert!(output.status.success(), "{output:?}");
        String::from_utf8(output.stdout).unwrap()
    }

    /// Packs `root` as `docker save` would, and returns the image's digest.
    fn save(&self, name: &str, config: &serde_json::Value) -> String {
        let digest = |name: &str| {
            let line = self.shell(&format!("sha256sum {name}"));
            format!("sha256:{}", &line[..64])
        };

        self.shell("tar -cf layer.tar -C root .");
        let config = json!({
            "os": "linux",
            "architecture": "amd64",
            "config": config,
            "rootfs": { "diff_ids": [digest("layer.tar")] },
        });
        self.write("config.json", &config.to_string());
        let manifest = r#"[{ "Config": "config.json", "Layers": ["layer.tar"] }]"#;
        self.write("manifest.json", manifest);

        self.shell(&format!(
            "tar -cf {name} manifest.json config.json layer.tar"
        ));
        digest("config.json")
    }

    #[track_caller]
    fn run(&self, line: &str, code: i32) -> String {
        let output = Command::new(env!("CARGO_BIN_EXE_modelfuzz"))
            .args(line.split(' '))
            .current_dir(self.path(""))
            .env("XDG_CACHE_HOME", self.path("cache"))
            .output()
            .unwrap();

        let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert_eq!(output.status.code(), Some(code), "{text}");
        text
    }

    /// Replays a schedule on a cluster, and returns the servers' output, as in `n1 | a; n1 | b`.
    #[track_caller]
    fn output(&self, cluster: &str, schedule: &str) -> String {
        self.write("cluster.toml", cluster);
        self.write("schedule", schedule);
        let text = self.run(&format!("{REPLAY} --format=verbose"), 0);

        let lines = text.lines().map(str::trim);
        Vec::from_iter(lines.filter(|line| line.contains(" | "))).join("; ")
    }

    /// Drafts `s.toml` from services that all use `root`, and returns the output and the file.
    #[track_caller]
    fn compose(&self, services: &[(&str, &str)], code: i32) -> (String, String) {
        let mut text = "services:\n".to_owned();
        for (name, keys) in services {
            text += &format!("  {name}: {{ image: box, {keys} }}\n");
        }
        self.write("compose.yaml", &text);

        self.shell("rm -f s.toml; mkdir -p images; ln -sfn ../root images/box");
        let output = self.run("new s --compose=compose.yaml", code);
        (output, self.shell("cat s.toml"))
    }

    /// Adds a register that answers on the port in its argument, and keeps its data in its working
    /// directory.
    fn add_register(&self) {
        let source = concat!(
            env!("CARGO_MANIFEST_DIR"),
            "/tests/servers/careless_register.c"
        );
        self.shell(&format!("cc '{source}' -o root/bin/register"));
    }
}

const REPLAY: &str = "replay server schedule --cluster=cluster.toml";

/// Returns a one-node cluster that runs a script in `root`.
fn script(text: &str, keys: &str) -> String {
    format!(
        "nodes = 1\n[server]\nimage = 'root'\ncommand = ['sh', '-c', '''{text}; exec sleep 9999''']\n{keys}"
    )
}

#[track_caller]
fn assert_contains(text: &str, part: &str) {
    assert!(text.contains(part), "`{part}` is not in:\n{text}");
}

#[test]
fn the_entry_point_environment_and_working_directory_apply() {
    let project = Project::new();
    let start = "#!/bin/sh\necho \"$* $A $B $(pwd -P) $(id -u app) $(id -un)\"\nexec sleep 9999";
    project.write("root/app/start", start);
    project.write("root/etc/passwd", "app:x:99:99::/:/bin/sh\n");
    let config = json!({
        "Entrypoint": ["./start", "fixed"],
        "Cmd": ["default"],
        "Env": ["A=image", "B=image"],
        "WorkingDir": "/app",
    });
    project.save("image.tar", &config);

    for (keys, expected) in [
        ("", "fixed default image image"),
        ("command = ['own']", "fixed own image image"),
        ("entrypoint = ['/app/start', 'x']", "x image image"),
        ("environment.B = 'own'", "fixed default image own"),
        ("environment.A = '{node}'", "fixed default n1 image"),
    ] {
        let cluster = format!("nodes = 1\n[server]\nimage = 'image.tar'\n{keys}");
        let output = project.output(&cluster, "heal");
        assert_eq!(output, format!("n1 | {expected} /app 99 server"));
    }
}

#[test]
fn an_image_reads_no_host_file() {
    let project = Project::new();
    project.write("secret", "leaked");
    let secret = project.path("secret").display().to_string();

    fs::create_dir(project.path("root/data")).unwrap();
    for link in ["root/absolute", "root/data/absolute", "root/etc"] {
        symlink(&secret, project.path(link)).unwrap();
    }
    symlink("../secret", project.path("root/relative")).unwrap();

    let read = "cat /absolute /data/absolute /etc /relative /../secret /usr/bin/env \
                /her?/secret /her?.?/* 2>/dev/null; echo done";
    let keys = "volumes = ['/data']\nenvironment = { A = 'http://a/here', B = '/here.1/' }";
    let cluster = script(read, keys);
    assert_eq!(project.output(&cluster, "heal"), "n1 | done");

    let cluster = script("cat {here}/secret; echo", "");
    assert_eq!(project.output(&cluster, "heal"), "n1 | leaked");
}

#[test]
fn a_volume_is_on_the_simulated_disk() {
    let project = Project::new();
    project.write("root/srv/data/seed", "image");
    project.write("root/run/store/keep", "");
    project.write("store.conf", "{node}");

    let text = "cd /srv/data; echo $(pwd -P) $(cat seed lost /etc/store.conf) $(ls .. /node /run); \
                echo synced >seed; sync; echo unsynced >lost";
    let keys = "volumes = ['/srv/data', '/srv/new']\nfiles.'/etc/store.conf' = 'store.conf'";
    let output = project.output(&script(text, keys), "crash n1 lose\nrestart n1\ntick n1");

    let listing = "..: data new /node: /run: lock store";
    assert_contains(&output, &format!("/srv/data imagen1 {listing};"));
    assert!(output.ends_with(&format!("/srv/data synced n1 {listing}")));
    assert_eq!(project.shell("cat root/srv/data/*"), "image");

    project.run(&format!("{REPLAY} --format=dump --out=dump"), 0);
    assert_eq!(
        project.shell("cat dump/n1.volumes/srv/data/seed"),
        "synced\n"
    );
}

#[test]
fn the_usual_files_of_a_container_stay_in_place() {
    let project = Project::new();
    project.write("root/etc/own", "own\n");
    project.write("root/conf.d/default", "");
    project.write("root/var/run/store/keep", "");
    project.write("conf.d/script", "port=7; echo ${port} {node}");
    project.save("image.tar", &json!({}));

    let text = "echo >/etc/new; echo $(pwd) $HOSTNAME $(cat /etc/own /etc/hostname) $(id -un) \
                $(ls conf.d /var/run/) $(sh /conf.d/script)";
    let keys =
        "volumes = ['/etc', '/var']\nfiles.'/conf.d' = 'conf.d'\n[roles.a]\nhost_names = ['db']";
    let cluster = script(text, keys).replace("'root'", "'image.tar'");

    let expected = "n1 (a) | / db own db server /var/run/: lock store conf.d: script 7 n1";
    assert_eq!(project.output(&cluster, "heal"), expected);
}

#[test]
fn mistakes_get_clear_errors() {
    let project = Project::new();
    project.write("schedule", "heal");
    project.write("root/var/log/old", "");
    project.write("broken.tar", "no archive");

    for (cluster, part) in [
        (script("echo >/var/log/a", ""), "volumes = [\"/var/log\"]"),
        (script("echo >/log", ""), "files.\"/log\" ="),
        (script("mkdir /var/db", ""), "volumes = [\"/var/db\"]"),
        (script(":", "volumes = ['data']"), "an absolute path"),
        (script(":", "volumes = ['/']"), "cannot be a volume"),
        (script(":", "volumes = ['/bin/sh']"), "is a file"),
        (script(":", "files.'/run/a' = 'schedule'"), "every crash"),
        (
            script(":", "[roles.a]\nhost_names = ['a b']"),
            "invalid host name",
        ),
        (script(":", "entrypoint = ['env']"), "the image's PATH"),
        (script(":", "upgrade_image = 'etcd:3'"), "does not pull"),
        (script(":", "upgrade_image = 'broken.tar'"), "tar archive"),
        ("server.image = 'root'".to_owned(), "has no command"),
    ] {
        project.write("cluster.toml", &cluster);
        assert_contains(&project.run(REPLAY, 2), part);
    }
}

#[test]
fn an_upgrade_switches_the_image_and_keeps_the_volumes() {
    let project = Project::new();
    for version in ["old", "new"] {
        let start = format!("echo {version} >>/data/log; echo $(cat /data/log); exec sleep 9999");
        let config = json!({ "Cmd": ["sh", "-c", start], "Volumes": { "/data": {} } });
        project.save(&format!("{version}.tar"), &config);
    }

    let cluster = "nodes = 1\nserver = { image = 'old.tar', upgrade_image = 'new.tar' }";
    let output = project.output(cluster, "crash n1 keep\nupgrade n1\ntick n1");
    assert_eq!(output, "n1 | old; n1 | old new");
}

#[test]
fn a_compose_file_leads_to_a_failure_that_records_its_image() {
    let project = Project::new();
    project.add_register();
    project.write(
        "root/start",
        "#!/bin/sh\ncat /etc/hostname\ncd /srv && exec register 4000",
    );
    project.write("root/srv/README", "");
    project.write(
        "compose.yaml",
        "services: { store: { image: 'store:1', ports: ['80:4000'], restart: always } }",
    );

    let new = "new store --compose=compose.yaml";
    assert_contains(&project.run(new, 2), "--output=images/store_1.tar store:1");

    project.shell("mkdir images");
    let config = json!({ "Entrypoint": ["/start"] });
    let digest = project.save("images/store_1.tar", &config);
    assert_contains(&project.run(new, 0), "Not translated: `restart` of store");
    assert_contains(
        &project.shell("cat store.toml"),
        "port = 4000\nvolumes = [\"/srv\"]\n",
    );

    project.write(
        "cluster.toml",
        "extends = 'store.toml'
        client.protocol = 'lines'
        check.api = 'Register'
        faults.enable = ['disk']
        operations.write = 'W {value}'
        operations.read = { request = 'R', result = 'fromjson' }",
    );
    let run = "run server --cluster=cluster.toml --seed=1 --runs=200 -exact_artifact_path=schedule";
    assert_contains(&project.run(run, 77), "failure: linearizability");
    let recorded = project.shell("cat schedule.txt");
    assert_contains(&recorded, &format!("# uses image for store = {digest}\n"));

    project.write("root/other", "");
    project.save("images/store_1.tar", &config);
    let replayed = project.run(&format!("{REPLAY} --format=verbose"), 1);
    assert_contains(&replayed, "recorded with a different image");
    assert_contains(&replayed, "n1 (store) | store");
}

const STORE: (&str, &str) = ("store", "command: register 4000");

#[test]
fn compose_services_become_servers_jobs_and_clients() {
    let project = Project::new();
    project.add_register();
    project.write(
        "start.sh",
        "[ '{node}' != n1 ] && sleep 1 && exec register 4000",
    );

    let services = [
        ("client", "command: sleep 9999"),
        (
            "setup",
            "command: bash -c 'true </dev/tcp/127.0.0.1/4000', depends_on: [store]",
        ),
        (
            "store",
            "command: sh /start.sh, volumes: ['${PWD}/start.sh:/start.sh']",
        ),
    ];
    let (output, text) = project.compose(&services, 0);
    assert_contains(&output, "Clients use port 4000");
    assert_contains(&text, "[roles.setup]\nkind = \"job\"");
    assert_contains(&text, "[roles.client]\nkind = \"client\"");

    let output = project.run("run server --cluster=s.toml --runs=10 --seed=1", 5);
    assert_contains(&output, "the program did not exit");

    let waiver = "extends = 's.toml'\nwaivers.client = 'It only sleeps.'";
    project.write("waived.toml", waiver);
    let output = project.run("run server --cluster=waived.toml --runs=10 --seed=1", 0);
    assert_contains(&output, "checks only for crashes");
}

#[test]
fn compose_does_not_guess_the_port_for_clients() {
    let project = Project::new();
    project.add_register();

    let monitored = "command: sh -c 'register 9000 & exec register 4000', ports: [9000]";
    let router = "command: register 4000, ports: [4000]";
    for keys in [monitored, router] {
        let (output, text) = project.compose(&[("a", keys), STORE], 0);
        assert_contains(&output, "port for clients is ambiguous");
        assert_contains(&text, "\n# port = 4000");
        assert!(!text.contains("\nport ="), "{text}");
    }
}

#[test]
fn a_draft_is_complete_although_a_service_makes_an_unsupported_call() {
    let project = Project::new();
    project.add_register();

    let (output, text) =
        project.compose(&[("a", "command: sh -c 'echo >/a; exec register 80'")], 2);
    assert_eq!(output.matches("does not control").count(), 1, "{output}");
    assert_contains(&text, "\nport = 80\n");
}

#[test]
fn compose_refuses_a_shared_volume() {
    let project = Project::new();
    project.add_register();

    let services = [
        (
            "a",
            "volumes: ['keys:/k'], command: sh -c 'echo >/k/k; exec register 80'",
        ),
        (
            "b",
            "volumes: ['keys:/k'], command: sh -c 'until cat /k/k; do sleep 9; done; register 80'",
        ),
    ];
    let (output, _) = project.compose(&services, 2);
    assert_contains(&output, "Not translated: the shared volume `keys` of a, b");
    assert_contains(&output, "b: server that does not listen");
}

#[test]
fn test_commands_run_in_their_image_after_its_setup() {
    let project = Project::new();
    project.add_register();
    project.write(
        "root/prepare",
        r#"sleep 5; echo prepared >/tmp/state
        echo '{"antithesis_setup": {"status": "complete"}}' >$ANTITHESIS_SDK_LOCAL_OUTPUT
        sleep 30; echo late >/tmp/state; sleep 9999"#,
    );
    project.write(
        "root/driver",
        "#!/bin/sh\necho $HOSTNAME $(cat /tmp/state); exit 3",
    );
    project.shell(
        "t=root/opt/antithesis/test/v1/main; mkdir -p $t; ln -s /driver $t/parallel_driver_a",
    );

    // The tests need no port for clients, which is ambiguous here.
    let services = [
        ("checks", "command: sh /prepare"),
        ("other", "command: register 80"),
        STORE,
    ];
    let (output, _) = project.compose(&services, 0);
    assert_contains(&output, "run on checks");
    assert_contains(&output, "Not translated: the test commands on store");

    project.write("schedule", "call n1 parallel_driver_a\ntick n1");
    let replay = "replay server schedule --cluster=s.toml";
    assert_contains(&project.run(replay, 1), "checks prepared");

    project.run(&format!("{replay} --format=html --out=page.html"), 1);
    assert_contains(&project.shell("cat page.html"), "n2<small title=\"store\">");
}

#[test]
fn a_client_is_still_checked_after_the_drivers_have_been_killed() {
    let project = Project::new();
    project.write(
        "root/t/parallel_driver_a",
        "#!/bin/sh\n(until [ -e /tmp/final ]; do sleep 1; done; echo >/tmp/survivor); exit",
    );
    project.write(
        "root/t/eventually_b",
        "#!/bin/sh\necho >/tmp/final; sleep 2; [ ! -e /tmp/survivor ] && echo >/tmp/end && sleep 3",
    );
    project.write("schedule", "call n1 parallel_driver_a");

    for (program, code, expected) in [
        (
            "trap \"exit 1\" TERM; until [ -e /tmp/end ]; do sleep 2; done; exit 3",
            1,
            "the client c exited with code 3",
        ),
        ("true", 2, "the client c exits before the first fault"),
    ] {
        let role = format!("[roles.c]\nkind = 'client'\ncommand = ['sh', '-c', '{program}']");
        let keys = format!("[client]\ntest_directory = '/t'\n{role}");
        project.write("cluster.toml", &script(":", &keys));
        assert_contains(&project.run(REPLAY, code), expected);
    }
}

#[test]
fn shell_commands_run_in_the_image_of_the_client_role() {
    let project = Project::new();
    project.add_register();
    project.write("root/own", "image");
    project.write("note", "host");

    let cluster = "nodes = 1
        server = { image = 'root', command = ['register', '{port}'] }
        roles.tools.kind = 'client'
        bootstrap.requests = [{ send = 'n1 $ cat /own {here}/note', retry_until = '^imagehost$' }]";
    project.output(cluster, "heal");

    project.shell("rm root/bin/sh");
    assert_contains(&project.run(REPLAY, 2), "the image has no /bin/sh");
}
