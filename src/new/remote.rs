//! Finds a git remote from which other users can fetch the modelfuzz sources.
//!
//! build.rs includes this file, so it must use only the standard library.

use std::fmt;
use std::path::Path;
use std::process::Command;

/// A commit in a git repository.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Remote {
    pub url: String,
    pub revision: String,
}

impl Remote {
    /// Parses `URL#REVISION`.
    pub fn parse(text: &str) -> Option<Remote> {
        let (url, revision) = text.rsplit_once('#')?;
        (url.contains("://") && !revision.is_empty()).then(|| Remote {
            url: url.to_owned(),
            revision: revision.to_owned(),
        })
    }

    /// Creates a remote with credentials stripped from its URL. Returns `None` if the URL works
    /// only on this machine or for this user.
    pub fn shared(url: &str, commit: &str) -> Option<Remote> {
        Some(Remote {
            url: shared_url(url)?,
            revision: commit.to_owned(),
        })
    }

    /// Returns a clone's current commit, if the working tree is clean and a remote branch contains
    /// it.
    #[cfg_attr(not(test), allow(dead_code, reason = "only build.rs examines a clone"))]
    pub fn of_clone(directory: &Path) -> Option<Remote> {
        let git = |arguments: &[&str]| git(directory, arguments);

        // The sources may be vendored in another project's repository.
        let is_root = git(&["rev-parse", "--show-prefix"])?.is_empty();
        if !is_root || !git(&["status", "--porcelain", "--untracked-files=no"])?.is_empty() {
            return None;
        }

        let commit = git(&["rev-parse", "HEAD"])?;
        let names = git(&["remote"])?;
        let mut names: Vec<&str> = names.lines().collect();
        names.sort_by_key(|name| *name != "origin");

        for name in names {
            let branches = format!("refs/remotes/{name}");
            let has_commit = !git(&["for-each-ref", "--contains", &commit, &branches])?.is_empty();
            let url = git(&["remote", "get-url", name])?;
            if has_commit && let Some(remote) = Remote::shared(&url, &commit) {
                return Some(remote);
            }
        }
        None
    }
}

impl fmt::Display for Remote {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}#{}", self.url, self.revision)
    }
}

/// Runs git in a directory, and returns its output. Returns `None` if git fails or is not installed.
pub fn git(directory: &Path, arguments: &[&str]) -> Option<String> {
    let mut command = Command::new("git");
    command.arg("--no-optional-locks").args(arguments);

    let output = command.current_dir(directory).output().ok()?;
    let text = String::from_utf8(output.stdout).ok()?;
    output.status.success().then(|| text.trim().to_owned())
}

fn shared_url(url: &str) -> Option<String> {
    let Some((scheme, rest)) = url.split_once("://") else {
        // Cargo does not accept the short form `git@HOST:PATH`.
        let (host, path) = url.strip_prefix("git@")?.split_once(':')?;
        return shared_url(&format!(
            "ssh://git@{host}/{}",
            path.trim_start_matches('/')
        ));
    };

    // A query may contain a token.
    let rest = rest.split_once('?').map_or(rest, |(rest, _)| rest);
    let (user, address) = rest.rsplit_once('@').unwrap_or(("", rest));
    let (host, path) = address.split_once('/')?;

    // This `@` belongs to the path rather than following a user name.
    if user.contains('/') {
        return None;
    }

    match scheme {
        "https" | "http" | "git" => Some(format!("{scheme}://{host}/{path}")),
        // Any other user is a personal account, and a host without a dot is an alias in
        // `~/.ssh/config`.
        "ssh" if ["", "git"].contains(&user) && host.contains('.') => Some(format!("ssh://{rest}")),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn a_shared_url_has_no_credentials() {
        for (url, expected) in [
            ("https://example.com/m.git", "https://example.com/m.git"),
            ("https://me:p@ss@example.com:8/m", "https://example.com:8/m"),
            ("https://token@example.com/m?key=1", "https://example.com/m"),
            ("git@example.com:team/m", "ssh://git@example.com/team/m"),
            ("ssh://git@example.com:2/m", "ssh://git@example.com:2/m"),
        ] {
            assert_eq!(shared_url(url).as_deref(), Some(expected));
        }
    }

    #[test]
    fn local_and_personal_urls_are_not_shared() {
        for url in [
            "/srv/m.git",
            "../m",
            "C:\\m",
            "file:///srv/m",
            "file://host/srv/m",
            "me@example.com:m",
            "git@work:team/m",
            "ssh://git:secret@example.com/m",
            "https://me:se/cret@example.com/m",
        ] {
            assert_eq!(shared_url(url), None, "{url}");
        }
    }

    #[test]
    fn a_clone_names_its_remote_only_if_the_remote_has_its_sources() {
        let directory = tempfile::tempdir().unwrap();
        let clone = directory.path();
        if git(clone, &["init"]).is_none() {
            return modelfuzz_testkit::skip_optional("git is not installed");
        }

        let run = |line: &str| git(clone, &line.split(' ').collect::<Vec<_>>()).expect(line);
        let commit = || {
            run("add --all");
            run("-c user.name=a -c user.email=a@example.com commit --no-gpg-sign --message=a")
        };

        fs::create_dir(clone.join("inner")).unwrap();
        fs::write(clone.join("inner/file"), "1").unwrap();
        commit();
        run("remote add origin /srv/m");
        run("update-ref refs/remotes/origin/main HEAD");
        assert_eq!(Remote::of_clone(clone), None, "the remote is local");

        run("remote add team https://me:secret@example.com/m");
        assert_eq!(Remote::of_clone(clone), None, "the remote has no branch");

        run("update-ref refs/remotes/team/main HEAD");
        let expected = format!("https://example.com/m#{}", run("rev-parse HEAD"));
        assert_eq!(Remote::of_clone(clone), Remote::parse(&expected));
        assert_eq!(Remote::of_clone(&clone.join("inner")), None);

        fs::write(clone.join("inner/file"), "2").unwrap();
        assert_eq!(Remote::of_clone(clone), None, "a file has changed");

        commit();
        assert_eq!(Remote::of_clone(clone), None, "the commit is not pushed");
    }
}
