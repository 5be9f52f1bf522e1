//! What a stored failure records about the system: its programs, their arguments and files, and the CPU model.

use std::cell::OnceCell;
use std::fs::{self, File};
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use modelfuzz_core::system::CLIENT_FILES;
use modelfuzz_tla::hash::{STABLE_VERSION, stable64};

use crate::config::ClusterFile;
use crate::config::initial_files::{self, Content};
use crate::process::used_files::{UsedFile, UsedFiles};

/// The number of bytes of a file that are hashed at once.
const BLOCK_SIZE: u64 = 1 << 18;

/// The version of a dependency that cannot be read.
const UNKNOWN: &str = "unknown";

/// The CPU flags by which common runtimes select their code or their clock.
const RELEVANT_FLAGS: &str =
    "aes amx_tile avx avx2 avx512f bmi2 erms fma nonstop_tsc pclmulqdq rdrand rdseed sha_ni";

/// Everything that executions depend on, apart from the workload, the faults and the checks.
#[derive(Debug)]
pub(crate) struct Dependencies {
    /// The files that were read before the first execution. Later files depend on the schedules.
    files: Vec<UsedFile>,
    all_files: UsedFiles,
    /// Names and versions, computed lazily because many subcommands never need them.
    list: OnceCell<Vec<(String, String)>>,
}

impl Dependencies {
    /// Takes the files that the servers have read so far.
    pub(crate) fn new(used_files: &UsedFiles) -> Dependencies {
        Dependencies {
            files: used_files.list(),
            all_files: used_files.clone(),
            list: OnceCell::new(),
        }
    }

    pub(crate) fn files_read_later(&self) -> Vec<PathBuf> {
        let paths = self.all_files.list().into_iter().map(|file| file.path);
        paths
            .filter(|path| self.files.iter().all(|file| file.path != *path))
            .collect()
    }

    /// Returns one entry for each program, and one each for their arguments, all other files, the
    /// clients' files and the processor. No entry depends on the directory of the cluster file.
    pub(crate) fn list(&self, cluster: &ClusterFile, nodes: u8) -> Vec<(String, String)> {
        self.list
            .get_or_init(|| self.compute(cluster, nodes))
            .clone()
    }

    fn compute(&self, cluster: &ClusterFile, nodes: u8) -> Vec<(String, String)> {
        let mut list = Vec::new();
        let mut others = hash_copied_files(cluster, nodes);

        let mut of_clients = Vec::new();

        // Test commands only run after the bootstrap. Those in an image are part of its digest.
        if let Some(path) = cluster.tests.as_ref().and_then(|it| it.host_path.as_ref()) {
            of_clients.push(Some(hash_directory(path)));
        }

        for file in &self.files {
            let hash = hash_file(file).ok().filter(|_| !file.has_changed());
            match file.path.file_name() {
                _ if file.is_only_for_clients => of_clients.push(hash),
                Some(name) if file.is_program => {
                    list.push((format!("program {}", name.display()), version(hash)));
                }
                _ => others.push(hash),
            }
        }
        list.sort();
        list.extend(cluster.image_digests());

        let arguments = stable64(cluster.source.launch.as_bytes());
        list.push(("command line".to_owned(), version(Some(arguments))));

        list.push((
            "set of libraries and files".to_owned(),
            version_of_set(others),
        ));
        list.push((CLIENT_FILES.to_owned(), version_of_set(of_clients)));

        let cpu_info = fs::read_to_string("/proc/cpuinfo").unwrap_or_default();
        let processor = processor(&cpu_info).unwrap_or_else(|| UNKNOWN.to_owned());
        list.push(("processor".to_owned(), processor));
        list
    }
}

fn version(hash: Option<u64>) -> String {
    match hash {
        Some(hash) => format!("{STABLE_VERSION}:{hash:016x}"),
        None => UNKNOWN.to_owned(),
    }
}

fn version_of_set(mut hashes: Vec<Option<u64>>) -> String {
    hashes.sort_unstable();
    hashes.dedup();

    let hashes: Option<Vec<u64>> = hashes.into_iter().collect();
    version(hashes.map(|hashes| combine(&hashes)))
}

fn combine(hashes: &[u64]) -> u64 {
    let bytes: Vec<u8> = hashes.iter().flat_map(|hash| hash.to_le_bytes()).collect();
    stable64(&bytes)
}

fn hash_file(file: &UsedFile) -> io::Result<u64> {
    let file = File::open(&file.path)?;
    let mut hashes = Vec::new();
    let mut block = Vec::new();
    while (&file).take(BLOCK_SIZE).read_to_end(&mut block)? > 0 {
        hashes.push(stable64(&block));
        block.clear();
    }
    Ok(combine(&hashes))
}

/// Hashes the names in a directory, and the contents of everything that a command could read.
fn hash_directory(directory: &Path) -> u64 {
    let mut entries = Vec::from_iter(directory.read_dir().into_iter().flatten().flatten());
    entries.sort_by_key(fs::DirEntry::file_name);

    let mut hashes = Vec::new();
    for entry in entries {
        let path = entry.path();
        hashes.push(stable64(entry.file_name().as_encoded_bytes()));

        if path.is_file() {
            hashes.extend(fs::read(path).map(|bytes| stable64(&bytes)));
        } else if !path.is_symlink() {
            hashes.push(hash_directory(&path));
        }
    }
    combine(&hashes)
}

/// Returns the hashes of the files that `server.files` copies to the nodes.
fn hash_copied_files(cluster: &ClusterFile, nodes: u8) -> Vec<Option<u64>> {
    let mut hashes = Vec::new();
    for machine in cluster.machines(nodes) {
        let Ok(entries) = initial_files::read(cluster, &machine) else {
            return vec![None];
        };
        for entry in entries {
            match entry.content {
                Content::Text(text) => hashes.push(Some(stable64(text.as_bytes()))),
                Content::Binary(bytes) => hashes.push(Some(stable64(&bytes))),
                Content::Directory => {}
            }
        }
    }
    hashes
}

/// Extracts the CPU model and relevant flags from the contents of `/proc/cpuinfo`.
fn processor(text: &str) -> Option<String> {
    let field = |wanted: &str| {
        let mut pairs = text.lines().filter_map(|line| line.split_once(':'));
        pairs
            .find(|(name, _)| name.trim() == wanted)
            .map(|(_, value)| value.trim())
    };

    // Virtual machines give many models the same name, and can hide features of a model.
    let present: Vec<&str> = field("flags")?.split(' ').collect();
    let mut flags: Vec<&str> = RELEVANT_FLAGS.split(' ').collect();
    flags.retain(|flag| present.contains(flag));

    Some(format!(
        "{} (family {}, model {}, flags {})",
        field("model name")?,
        field("cpu family")?,
        field("model")?,
        flags.join(" ")
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_processor_has_only_its_relevant_flags() {
        let text =
            "cpu family\t: 6\nmodel\t: 85\nmodel name\t: Xeon\nflags\t: fpu nonstop_tsc avx2\n";
        assert_eq!(
            processor(text).unwrap(),
            "Xeon (family 6, model 85, flags avx2 nonstop_tsc)"
        );
    }
}
