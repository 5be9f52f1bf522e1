use std::collections::BTreeSet;

use proptest::prelude::*;

use super::*;
use crate::encoding::Encode;

fn name(text: &str) -> Name {
    Name {
        directory: HOME,
        text: text.into(),
    }
}

fn create(disk: &mut Disk, file: &str) -> InodeId {
    disk.create(Some(name(file)), Kind::file(), 0o644)
}

fn write(disk: &mut Disk, inode: InodeId, offset: u64, text: &str) {
    disk.write(inode, offset, text.as_bytes());
}

fn rename(disk: &mut Disk, from: &str, to: &str) {
    disk.change(Change::Rename {
        from: name(from),
        to: name(to),
        exchanges: false,
    });
}

/// Describes all files, such as `a=text b=`. Long runs of a letter become one letter.
fn describe(disk: &Disk) -> String {
    let mut files = Vec::new();
    for (name, &inode) in disk.entries(HOME).unwrap() {
        let mut bytes = disk.content(inode).read(0, u64::MAX);
        bytes.dedup();
        files.push(format!("{}={}", name.escape_ascii(), bytes.escape_ascii()));
    }
    files.join(" ")
}

fn after_loss(disk: &Disk) -> String {
    let mut disk = disk.clone();
    disk.lose_power();
    describe(&disk)
}

#[track_caller]
fn assert_tears(disk: &Disk, expected: &[&str]) {
    let mut found = BTreeSet::new();
    for variant in 0..=255 {
        let mut disk = disk.clone();
        disk.tear(variant);
        found.insert(describe(&disk));
    }
    assert_eq!(Vec::from_iter(found), expected);
}

/// Returns a disk with the durable file `a`.
fn disk_with(text: &str) -> (Disk, InodeId) {
    let mut disk = Disk::default();
    let inode = create(&mut disk, "a");
    write(&mut disk, inode, 0, text);
    disk.finish_setup();
    (disk, inode)
}

#[test]
fn a_sync_persists_its_own_data_and_all_directory_entries() {
    let (mut disk, a) = disk_with("old");
    let b = create(&mut disk, "b");
    write(&mut disk, b, 0, "data");
    write(&mut disk, a, 0, "new");
    assert_eq!(after_loss(&disk), "a=old");

    disk.sync(a);
    assert_eq!(after_loss(&disk), "a=new b=");
    assert_eq!(describe(&disk), "a=new b=data");
}

#[test]
fn a_rename_can_survive_without_the_data() {
    let (mut disk, _) = disk_with("old");
    let b = create(&mut disk, "b");
    write(&mut disk, b, 0, "new");
    rename(&mut disk, "b", "a");

    assert_tears(&disk, &["a=", "a=new", "a=old", "a=old b=", "a=old b=new"]);
}

#[test]
fn a_synced_file_replaces_another_file_atomically() {
    let (mut disk, _) = disk_with("old");
    let b = create(&mut disk, "b");
    write(&mut disk, b, 0, "new");
    disk.sync(b);
    rename(&mut disk, "b", "a");
    assert_tears(&disk, &["a=new", "a=old b=new"]);

    disk.sync(HOME);
    assert_tears(&disk, &["a=new"]);
}

#[test]
fn appended_data_survives_as_a_prefix() {
    let (mut disk, a) = disk_with("a");
    write(&mut disk, a, 1, "b");
    write(&mut disk, a, 2, &("c".repeat(4094) + "d"));
    write(&mut disk, a, 4097, "e");

    assert_tears(&disk, &["a=a", "a=ab", "a=abc", "a=abcd", "a=abcde"]);
}

#[test]
fn overwritten_pages_survive_in_any_order() {
    let (mut disk, a) = disk_with(&("a".repeat(4096) + "b"));
    write(&mut disk, a, 0, &"c".repeat(4096));
    write(&mut disk, a, 4096, "d");

    assert_tears(&disk, &["a=ab", "a=ad", "a=cb", "a=cd"]);
}

#[test]
fn a_file_does_not_grow_after_a_lost_rename() {
    let (mut disk, a) = disk_with("x");
    rename(&mut disk, "a", "b");
    write(&mut disk, a, 1, "y");

    assert_tears(&disk, &["a=x", "b=x", "b=xy"]);
}

#[test]
fn writes_are_not_reordered_across_a_truncation() {
    let (mut disk, a) = disk_with("old");
    write(&mut disk, a, 3, "er");
    disk.change(Change::Resize { inode: a, size: 0 });
    write(&mut disk, a, 0, "n");

    assert_tears(&disk, &["a=", "a=n", "a=old", "a=older"]);
}

#[test]
fn a_file_is_written_back_when_its_oldest_change_expires() {
    let (mut disk, a) = disk_with("a");
    let mut write_at = |seconds: i64, offset, text| {
        disk.set_time(START + seconds * SECOND, START);
        write(&mut disk, a, offset, text);
        after_loss(&disk)
    };

    assert_eq!(write_at(0, 1, "b"), "a=a");
    assert_eq!(write_at(29, 2, "c"), "a=a");
    assert_eq!(write_at(31, 3, "d"), "a=abc");
    assert_eq!(write_at(60, 4, "e"), "a=abc");
}

#[test]
fn a_change_contradicts_an_earlier_observation() {
    let (mut disk, a) = disk_with("a");
    let content = Look::Content { call: 1, inode: a };
    let missing = Look::Name {
        call: 2,
        name: name("b"),
        inode: None,
    };
    let calls = |disk: &Disk| [disk.contradicts(&content), disk.contradicts(&missing)];
    assert_eq!(calls(&disk), [None, None]);

    create(&mut disk, "b");
    write(&mut disk, a, 0, "b");
    assert_eq!(calls(&disk), [Some(1), Some(2)]);

    disk.lose_power();
    assert_eq!(calls(&disk), [None, None]);
}

#[test]
fn strict_disk_entries_persist_after_a_directory_sync_or_30_seconds() {
    let (mut disk, _) = disk_with("old");
    let b = create(&mut disk, "b");
    write(&mut disk, b, 0, "new");
    rename(&mut disk, "b", "a");
    create(&mut disk, "c");
    disk.sync(b);
    assert_eq!(disk.clone().lose_names(), ["/node/a", "/node/c"]);

    let after = |step: fn(&mut Disk)| {
        let mut disk = disk.clone();
        step(&mut disk);
        disk.lose_names();
        describe(&disk)
    };
    assert_eq!(after(|disk| disk.sync(TEMPORARY)), "a=old");
    assert_eq!(after(|disk| disk.sync(HOME)), "a=new c=");
    assert_eq!(after(Disk::sync_all), "a=new c=");
    assert_eq!(after(Disk::lose_power), "a=new c=");
    assert_eq!(
        after(|disk| disk.set_time(START + WRITE_BACK_AGE, START)),
        "a=new c="
    );
}

#[test]
fn corruption_is_durable_and_affects_only_data_written_by_the_server() {
    let (mut disk, _) = disk_with("setup");
    let b = create(&mut disk, "b");
    disk.write(b, 0, &[0; 20_000]);
    assert_eq!(disk.damage(Damage::Flip, 1), None);
    disk.write(b, PAGE, &[255]);

    for seed in 0..20 {
        let damaged = |damage| {
            let mut disk = disk.clone();
            disk.damage(damage, seed).unwrap();
            disk.lose_power();
            disk
        };
        assert_eq!(
            damaged(Damage::Flip).content(b).read(PAGE, 1)[0].count_ones(),
            7
        );
        assert_eq!(damaged(Damage::Cut).content(b).size(), PAGE);
        assert_eq!(describe(&damaged(Damage::Remove)), "a=setup");
    }
}

/// Sends a disk from the first side to the second side. Returns the size of each part in bytes.
fn send(disk: &Disk, [sender, receiver]: &mut [Transfer; 2]) -> Vec<usize> {
    let mut sizes = Vec::new();
    for part in sender.send(disk) {
        let mut bytes = Vec::new();
        part.encode(&mut bytes);
        sizes.push(bytes.len());

        let part = DiskPart::decode(&mut bytes.as_slice()).unwrap();
        receiver.receive(part).unwrap();
    }

    assert!(receiver.disk() == disk);
    sizes
}

#[test]
fn only_the_changed_pages_of_a_large_disk_are_sent() {
    let mut disk = Disk::default();
    let files = Vec::from_iter((0..1000).map(|number| create(&mut disk, &number.to_string())));
    for &file in &files {
        disk.write(file, 0, &[1; 8192]);
    }
    disk.sync_all();
    disk.write(files[0], 0, &vec![2; 4 << 20]);
    disk.write(files[1], 0, &vec![0; 16 << 20]);

    // Each page is sent once, and zeros are not sent.
    let mut sides = Default::default();
    let sizes = send(&disk, &mut sides);
    assert!(sizes.iter().sum::<usize>() < 13 << 20);
    assert!(sizes.iter().all(|size| *size < 512 << 10));

    write(&mut disk, files[0], 5, "a");
    assert!(matches!(send(&disk, &mut sides)[..], [..8000]));

    disk.sync(files[0]);
    disk.lose_power();
    assert!(matches!(send(&disk, &mut sides)[..], [..4000]));
}

#[test]
fn a_delta_against_another_disk_is_rejected() {
    let (disk, _) = disk_with("a");
    let mut sender = Transfer::default();
    sender.send(&disk);

    let part = sender.send(&disk).remove(0);
    assert_eq!(Transfer::default().receive(part), None);
}

proptest! {
    #[test]
    fn a_disk_round_trips_and_a_sync_persists_its_file(
        steps in proptest::collection::vec((0..14, 0..3_u8, 0..4_usize, 0..9000_usize), 0..40),
    ) {
        let mut disk = Disk::default();
        let mut sides: [Transfer; 2] = Default::default();

        for (step, file, place, length) in steps {
            let file = file.to_string();
            let inode = disk.find(&name(&file)).unwrap_or_else(|| create(&mut disk, &file));
            let offset = [0, 100, 31 * PAGE, 1023 * PAGE][place];

            match step {
                0..=2 => disk.write(inode, offset, &vec![length as u8 % 3; length]),
                3 => disk.change(Change::Resize { inode, size: offset }),
                4 => rename(&mut disk, &file, "0"),
                5 => disk.set_time(disk.now + 16 * SECOND, disk.now),
                6 => disk.tear(length as u8),
                7 => disk.lose_power(),
9 => drop(disk.lose_names()),
10 => drop(disk.damage(Damage::Cut, length as u64)),
8 => {
                    disk.sync(inode);
                    prop_assert!(disk.durable.get(inode).unwrap().kind == disk.inode(inode).kind);
                }
                _ => {
                    send(&disk, &mut sides);
                    sides.reverse();
                    disk = sides[0].disk().clone();
                }
            }
        }
    }
}
