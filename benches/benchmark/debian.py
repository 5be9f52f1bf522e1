"""Downloads Debian source packages, without changing the system's apt configuration."""

from pathlib import Path

from .project import ROOT, Error, run

DIRECTORY = ROOT / "target/known_bugs/debian"

# The Debian release whose versions the lists of bugs name.
RELEASE = "bookworm"


def source(package: str) -> Path:
    """Returns the directory with the source of a package, which is given as `NAME=VERSION`."""
    unpacked = DIRECTORY / package.replace("=", "_")
    if unpacked.is_dir():
        return unpacked

    for name in ("lists/partial", "cache", "no_sources"):
        (DIRECTORY / name).mkdir(parents=True, exist_ok=True)
    (DIRECTORY / "sources.list").write_text(f"deb-src {mirror()} {RELEASE} main\n")

    apt = ["apt-get", "-qq"]
    apt += ["-o", f"Dir::Etc::SourceList={DIRECTORY}/sources.list"]
    apt += ["-o", f"Dir::Etc::SourceParts={DIRECTORY}/no_sources"]
    apt += ["-o", f"Dir::State::Lists={DIRECTORY}/lists"]
    apt += ["-o", f"Dir::Cache={DIRECTORY}/cache"]
    run([*apt, "update"])
    run([*apt, "source", "--download-only", package], cwd=DIRECTORY)

    run(["dpkg-source", "--extract", f"{unpacked}.dsc", unpacked])
    return unpacked


def mirror() -> str:
    """Returns the mirror from which the system installs its packages."""
    command = ["apt-get", "indextargets", "--no-release-info", "--format=$(REPO_URI)"]
    mirrors = run([*command, f"Release: {RELEASE}", "Component: main"]).split()
    if not mirrors:
        raise Error(f"apt has no source for Debian {RELEASE}: run this benchmark on that release")
    return mirrors[0]
