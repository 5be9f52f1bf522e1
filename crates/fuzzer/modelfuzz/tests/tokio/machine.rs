//! The date, host names, clocks, randomness and CPUs that a node sees.

use std::ffi::CStr;
use std::io::Read;
use std::ptr::null_mut;
use std::time::UNIX_EPOCH;

use modelfuzz::tokio::AsyncSimulation;
use modelfuzz::{NodeId, Operation, Simulation};
use tokio::net::lookup_host;

use crate::{N1, N2, pair, replay, say, setup_error};

#[test]
fn all_wall_clocks_start_on_the_same_date() {
    let simulation = pair(async |host| {
        let mut time = libc::timeval {
            tv_sec: 0,
            tv_usec: 0,
        };
        // SAFETY: the structure is the memory for the result.
        let seconds = unsafe {
            libc::gettimeofday(&raw mut time, null_mut());
            libc::time(null_mut())
        };

        let date = tokio::task::spawn_blocking(|| UNIX_EPOCH.elapsed())
            .await
            .unwrap();
        say(
            &host,
            format!("{} {seconds} {:?}", time.tv_sec, date.unwrap()),
        );
    })
    .nodes(1);

    assert_eq!(
        replay(&simulation, ""),
        ["n1: 1767225600 1767225600 1767225600s"]
    );
    let simulation = simulation.start_date("2030-01-31");
    assert_eq!(
        replay(&simulation, ""),
        ["n1: 1896048000 1896048000 1896048000s"]
    );
}

#[test]
fn successive_calls_get_different_timestamps() {
    let simulation = Simulation::tokio("stamps", async |host| Ok(host)).operation(
        Operation::new("stamp"),
        async |host, _| {
            say(host, format!("{:?}", UNIX_EPOCH.elapsed()?));
            Ok(())
        },
    );

    let lines = replay(&simulation, "call n1 stamp; call n2 stamp");
    assert!(
        lines.contains(&"n1: 1767225600.000001s".to_owned()),
        "{lines:?}"
    );
    assert!(
        lines.contains(&"n2: 1767225600.000002s".to_owned()),
        "{lines:?}"
    );
}

#[test]
#[should_panic = "invalid start date `2030-02-30`"]
fn an_impossible_date_is_refused() {
    let _ = pair(async |_| {}).start_date("2030-02-30");
}

#[test]
fn a_target_can_name_its_hosts() {
    let simulation = pair(async |host| {
        let mut own = [0_u8; 64];
        // SAFETY: the array has this length.
        unsafe { libc::gethostname(own.as_mut_ptr().cast(), own.len()) };

        let address = lookup_host("DB.example.com.:80")
            .await
            .unwrap()
            .next()
            .unwrap();
        say(
            &host,
            format!("{:?} {address}", CStr::from_bytes_until_nul(&own).unwrap()),
        );
    });
    assert!(setup_error(&simulation).contains("`.host_name(node, "));

    let simulation = simulation
        .host_name(N2, "replica-2")
        .host_name(N2, "db.example.com");
    assert_eq!(
        replay(&simulation, ""),
        [
            r#"n1: "n1" 127.0.1.2:80"#,
            r#"n2: "replica-2" 127.0.1.2:80"#
        ]
    );

    let error = setup_error(&simulation.host_name(NodeId(2), "third"));
    assert!(error.contains("only 2 nodes"), "{error}");
}

#[test]
#[should_panic = "already stands for 127.0.1.2"]
fn a_host_name_has_one_owner() {
    let _ = pair(async |_| {}).host_name(N1, "n2");
}

#[test]
fn other_sources_of_chance_are_simulated() {
    let simulation = pair(async |host| {
        let (mut entropy, mut device) = ([0_u8; 8], [0_u8; 8]);
        let mut cpu_time = libc::timespec {
            tv_sec: 1,
            tv_nsec: 0,
        };
        std::fs::File::open("/dev/urandom")
            .unwrap()
            .read_exact(&mut device)
            .unwrap();

        // SAFETY: both pointers are the memory for a result.
        let cpus = unsafe {
            libc::getentropy(entropy.as_mut_ptr().cast(), entropy.len());
            libc::clock_gettime(libc::CLOCK_THREAD_CPUTIME_ID, &raw mut cpu_time);
            libc::sysconf(libc::_SC_NPROCESSORS_ONLN)
        };

        assert!(entropy != [0; 8] && entropy != device);
        assert_eq!(
            (cpus, std::thread::available_parallelism().unwrap().get()),
            (1, 1)
        );
        say(
            &host,
            format!("{entropy:?} {device:?} {}", cpu_time.tv_nsec),
        );
    });

    let lines = replay(&simulation, "");
    assert_eq!(lines.len(), 2, "{lines:?}");
    assert_eq!(replay(&simulation, ""), lines);
}
