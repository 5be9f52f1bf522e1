use super::*;
use crate::new::paths;

fn translate(text: &str) -> Result<Translation, String> {
    let directory = tempfile::tempdir().unwrap();
    let directory = paths::real(directory.path());
    for image in ["store_1.0", "example.com_proxy"] {
        fs::create_dir_all(directory.join(IMAGES).join(image)).unwrap();
    }
    for (name, text) in [
        ("compose.yaml", text),
        ("a1.conf", ""),
        ("a2.conf", ""),
        ("peers.conf", "peer 10.0.0.2"),
        ("common.env", "LEVEL=info\nMODE=slow"),
    ] {
        fs::write(directory.join(name), text).unwrap();
    }
    read(&directory.join("compose.yaml"), &directory)
}

#[test]
fn a_compose_file_cannot_reach_files_outside_its_project() {
    let outside = tempfile::tempdir().unwrap();
    let project = paths::real(outside.path()).join("project");
    fs::write(outside.path().join("secret"), "KEY=hunter2").unwrap();
    for directory in ["images/app", "conf"] {
        fs::create_dir_all(project.join(directory)).unwrap();
    }
    for link in [".env", "conf/link"] {
        std::os::unix::fs::symlink(outside.path().join("secret"), project.join(link)).unwrap();
    }

    let path = project.join("compose.yaml");
    let service = "image: app, command: $KEY, configs: [c], \
                   env_file: [../secret, conf/link, missing/../conf/link], \
                   volumes: ['../secret:/a', './conf:/b', './missing/../.env:/c']";
    let configs = "configs: {c: {file: conf/link}}";
    fs::write(&path, format!("{configs}\nservices: {{a: {{{service}}}}}")).unwrap();

    let text = read(&path, &project).unwrap().containers.text();
    assert!(
        !text.contains("hunter2") && !text.contains("files."),
        "{text}"
    );
    assert!(translate("services: {a: {image: ..}}").is_err());
}

#[test]
fn an_image_cannot_be_a_link_out_of_the_project() {
    let translate_with = |link: &str, target: &str| {
        let outside = tempfile::tempdir().unwrap();
        let project = paths::real(outside.path()).join("project");
        for directory in ["app", "project/root"] {
            fs::create_dir_all(outside.path().join(directory)).unwrap();
        }
        fs::write(outside.path().join("app.tar"), "").unwrap();

        // Real root directories are full of absolute links.
        std::os::unix::fs::symlink("/etc", project.join("root/etc")).unwrap();

        let link = project.join(link);
        fs::create_dir_all(link.parent().unwrap()).unwrap();
        std::os::unix::fs::symlink(target, link).unwrap();

        let path = project.join("compose.yaml");
        fs::write(&path, "services: {a: {image: app}}").unwrap();
        read(&path, &project)
    };

    for (link, target) in [
        ("images/app", "/"),
        ("images/app", "../../app"),
        ("images/app", "../root/etc"),
        ("images/app.tar", "../../app.tar"),
        ("images", ".."),
    ] {
        let error = translate_with(link, target).unwrap_err();
        assert!(error.contains("leads outside"), "{link} {target}: {error}");
    }
    translate_with("images/app", "../root").unwrap();
}

#[test]
fn neither_a_compose_file_nor_an_image_can_read_the_environment() {
    let keys = [
        "command",
        "entrypoint",
        "working_dir",
        "hostname",
        "volumes",
        "tmpfs",
    ];
    let service = keys.map(|key| format!("{key}: '/{{env.HOME}}'")).join(", ");
    let text = format!("services: {{a: {{image: 'store:1.0', {service}}}}}");

    let text = translate(&text)
        .unwrap()
        .containers
        .text()
        .replace("{{env.HOME}}", "");
    assert!(!text.contains("env."), "{text}");
}

#[test]
fn variables_cannot_exhaust_memory_or_the_stack() {
    let doubling = format!("A=x\n{}", "A=$A$A\n".repeat(60));
    let nested = format!("A={}{}", "${B-".repeat(100_000), "}".repeat(100_000));

    for text in [doubling, nested] {
        let mut variables = Variables::default();
        variables.parse_env_file(&text);
        assert!(variables.check_size().is_err());
    }
}

#[test]
fn services_become_roles() {
    let translation = translate(
            r#"
x-store: &store
  image: store:${TAG:-1.0}
  env_file: common.env
  restart: always
  entrypoint: null
  working_dir: /app
services:
  a:
    <<: *store
    command: sh -c 'serve $${NAME}'
    environment: [NAME=a, MODE=fast, TOKEN, 'PEERS=10.0.0.2:80,10.0.0.22']
    depends_on: { b: { condition: service_healthy }, n0: { condition: service_completed_successfully } }
    ports: ["127.0.0.1:8001:80/tcp"]
    volumes: [data:/data, ./a1.conf:/etc/a.conf:ro, "${PWD}/a1.conf:/etc/b.conf", /etc:/ssl]
  b:
    <<: [*store]
    image: example.com/proxy
    hostname: second
    environment: { NAME: $UNSET, MODE: fast }
    networks: { back: { aliases: [b, proxy], ipv4_address: 10.0.0.2 } }
    volumes: [{ type: bind, source: a2.conf, target: /etc/a.conf }, ./common.env:/etc/b.conf, ./missing:/logs]
  n0: { image: "store:1.0", command: [], deploy: { replicas: 2 }, links: ["b:db"], configs: [c] }
  debug: { image: other, profiles: [debug] }
configs: { c: { file: a2.conf } }
"#,
        )
        .unwrap();

    let expected = r#"[roles.a]
image = "images/store_1.0"
command = ["sh", "-c", "serve ${{NAME}}"]
after = ["b", "service-n0"]
volumes = ["/data"]
start_delay = "30s"
working_directory = "/app"
literal_files = true
files."/etc/a.conf" = "a1.conf"
files."/etc/b.conf" = "a1.conf"
environment.LEVEL = "info"
environment.MODE = "fast"
environment.NAME = "a"
environment.PEERS = "b:80,10.0.0.22"

[roles.b]
image = "images/example.com_proxy"
volumes = ["/logs"]
working_directory = "/app"
host_names = ["second", "b", "proxy", "db"]
literal_files = true
files."/etc/a.conf" = "a2.conf"
files."/etc/b.conf" = "common.env"
environment.LEVEL = "info"
environment.MODE = "fast"
environment.NAME = ""

[roles.service-n0]
kind = "job"
image = "images/store_1.0"
after = ["b"]
count = 2
entrypoint = []
host_names = ["n0"]
literal_files = true
files."/c" = "a2.conf"
"#;
    assert_eq!(translation.containers.text(), expected);

    let starts = [
        "the service debug:",
        "`environment.TOKEN` of a:",
        "`networks` of a, b, n0:",
        "`networks.ipv4_address` of b:",
        "`restart` of a, b:",
        "`volumes./etc` of a:",
        "the shared volume `./a2.conf` of b, n0:",
        "`$UNSET`",
    ];
    assert_eq!(translation.untranslated.len(), starts.len());
    for (part, start) in translation.untranslated.iter().zip(starts) {
        assert!(part.text.starts_with(start), "{part:?}");
    }
}

#[test]
fn whatever_changes_the_meaning_is_refused() {
    for (a, b, is_refused) in [
        ("volumes: ['v:/a']", "volumes: ['v:/b:ro']", true),
        ("volumes: ['v:/a:ro']", "volumes: ['v:/b:z,ro']", false),
        ("volumes: ['v:/a', 'v:/b']", "volumes: ['w:/a', /b]", false),
        ("volumes: ['./data:/a']", "volumes: ['./data/b:/b']", true),
        (
            "volumes: ['./data/a:/a']",
            "volumes: ['./data/b:/b']",
            false,
        ),
        (
            "volumes: ['./a1.conf:/a']",
            "volumes: ['./a1.conf:/a']",
            false,
        ),
        ("volumes: ['v:/a'], scale: 2", "", true),
        ("volumes: ['./a1.conf:/run/a']", "", true),
        ("volumes: ['~/a:/a']", "", true),
        (
            "volumes: ['./peers.conf:/a']",
            "networks: {n: {ipv4_address: 10.0.0.2}}",
            true,
        ),
        ("volumes: ['/missing/docker.sock:/a']", "", true),
        ("volumes_from: [b]", "", true),
        ("network_mode: 'service:b'", "", true),
        ("post_start: [{command: x}]", "", true),
        ("secrets: [s]", "", true),
        ("command: $UNSET", "", true),
        ("user: root, mem_limit: 1g", "restart: always", false),
    ] {
        let text =
            format!("services: {{a: {{image: 'store:1.0', {a}}}, b: {{image: 'store:1.0', {b}}}}}");
        let parts = translate(&text).unwrap().untranslated;
        assert_eq!(
            parts.iter().any(|it| it.changes_meaning),
            is_refused,
            "{text}"
        );
    }
}

#[test]
fn errors_say_what_to_do() {
    for (text, part) in [
        ("services: [", "invalid YAML"),
        ("version: 3", "the key `services`"),
        ("services: { a: { image: 'a:$TAG' } }", "set `TAG` in"),
        ("services: { a: { extends: b } }", "flatten"),
        (
            "services: { a: { env_file: images } }",
            "not a regular file",
        ),
        ("include: [b]", "flatten"),
        ("services: {}", "found 0 services"),
        ("services: { a: 1 }", "`services.a`: expected a mapping"),
        ("services: { a: { command: \"'\" } }", "unclosed quote"),
        ("services: { a: { image: [] } }", "`services.a.image`"),
        ("services: { a: { env_file: b } }", "could not read"),
        (
            "services: { a: { image: 'quay.io/etcd:3' } }",
            "docker save --output=images/quay.io_etcd_3.tar quay.io/etcd:3",
        ),
        (
            "{ name: shop, services: { a: { build: . } } }",
            " shop-a:latest",
        ),
    ] {
        let error = translate(text).unwrap_err();
        assert!(error.contains(part), "{error}");
    }
}
