"""Checks the promises that the Cargo manifests make about releases and tests."""

import json
import re
import shutil
import subprocess
import tomllib
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
PUBLIC = {"modelfuzz", "modelfuzz-assert", "modelfuzz-cli"}


def packages(root=ROOT):
    command = ["cargo", "metadata", "--no-deps", "--format-version=1"]
    return json.loads(subprocess.check_output(command, cwd=root))["packages"]


def published(root=ROOT):
    return [package for package in packages(root) if package["publish"] != []]


def test_internal_crates_say_so():
    for package in published():
        is_marked = package["description"].endswith("(internal, no stable API)")
        assert is_marked == (package["name"] not in PUBLIC), package["name"]


def test_our_crates_pin_each_other():
    for package in published():
        for dependency in package["dependencies"]:
            if "path" in dependency and dependency["kind"] != "dev":
                assert dependency["req"] == f"={package['version']}", dependency["name"]


def test_one_line_sets_the_address_of_every_crate(tmp_path):
    for entry in ROOT.iterdir():
        if entry.name != "Cargo.toml":
            (tmp_path / entry.name).symlink_to(entry)

    address = "https://example.org/project"
    manifest = (ROOT / "Cargo.toml").read_text()
    manifest = re.sub(r"\nrepository = .*", f'\nrepository = "{address}"', manifest, count=1)
    (tmp_path / "Cargo.toml").write_text(manifest)

    for package in published(tmp_path):
        assert package["repository"] == address, package["name"]


def test_the_release_profile_has_few_exceptions():
    profile = tomllib.loads((ROOT / "Cargo.toml").read_text())["profile"]["release"]
    assert len(profile["package"]) <= 14


def test_no_package_is_optimised_again_for_its_tests():
    optimised = tomllib.loads((ROOT / "Cargo.toml").read_text())["profile"]["dev"]["package"]

    # Only the weekly job tests the Go runtime.
    exceptions = {"modelfuzz-go"}
    for package in packages():
        if package["name"] in optimised.keys() - exceptions:
            libraries = [target for target in package["targets"] if target["kind"] == ["lib"]]
            assert not any(target["test"] for target in libraries), package["name"]


def test_cargo_fuzz_instruments_modelfuzz_only_for_the_tla_targets():
    for features, expected in [("all", False), ("tla", True)]:
        command = ["cargo", "tree", "--locked", "--package=modelfuzz-fuzz", "--format={p} {f}"]
        tree = subprocess.check_output([*command, f"--features={features}"], cwd=ROOT, text=True)
        assert ("instrumentation) keep" in tree) == expected, features


def test_only_empty_test_harnesses_are_disabled():
    targets = [target for package in packages() for target in package["targets"]]
    tested = {Path(target["src_path"]).resolve() for target in targets if target["test"]}

    for library in (target for target in targets if target["kind"] == ["lib"]):
        for file in Path(library["src_path"]).parent.rglob("*.rs"):
            source = re.sub(r"```text.*?```", "", file.read_text(), flags=re.S)
            assert Path(library["src_path"]) in tested or "test]" not in source, file
            assert library["doctest"] or "```" not in source, file


def test_the_first_run_reuses_the_runner_that_the_cli_has_compiled():
    def tree(*arguments):
        command = ["cargo", "tree", "--locked", "--edges=normal,build", "--prefix=none"]
        command += ["--no-dedupe", "--format={p} {f}", *arguments]
        return set(subprocess.check_output(command, cwd=ROOT, text=True).splitlines())

    cli = tree("--package=modelfuzz-cli")
    target = tree("--package=modelfuzz-fuzz", "--no-default-features", "--features=raft_rs")
    needed = {tuple(line.split()[:2]) for line in tree("--package=modelfuzz-runner")}

    assert {line for line in target - cli if tuple(line.split()[:2]) in needed} == set()


def test_no_library_of_ours_adds_edges_to_a_search():
    command = ["cargo", "tree", "--locked", "--package=modelfuzz", "--features=libfuzzer"]
    command += ["--edges=normal,no-proc-macro", "--prefix=none", "--format={lib}"]
    lines = subprocess.check_output(command, cwd=ROOT, text=True).splitlines()
    used = {line.split()[0] for line in lines if not line.startswith("modelfuzz")}

    hidden = (ROOT / "crates/fuzzer/runner/src/edges/libraries.txt").read_text().split()
    # These only read the symbols, before the search.
    assert used - set(hidden) == {"object", "rustc_demangle"}


def test_plain_cargo_test_compiles_no_server_crate():
    def compiles_servers(*arguments):
        command = ["cargo", "tree", "--locked", "--prefix=none", *arguments]
        return "/crates/servers/" in subprocess.check_output(command, cwd=ROOT, text=True)

    assert not compiles_servers()
    assert compiles_servers("--workspace")


def test_the_tla_tools_import_nothing_from_the_fuzzer():
    tools = [package for package in published() if "/crates/tla/" in package["manifest_path"]]
    assert tools

    for package in tools:
        used = [it.get("path", "") for it in package["dependencies"] if it["kind"] is None]
        assert not any("/crates/fuzzer/" in path for path in used), package["name"]


def test_cargo_refuses_two_copies_of_the_assertion_crate(tmp_path):
    workspace = tomllib.loads((ROOT / "Cargo.toml").read_text())["workspace"]
    original = ROOT / "crates/fuzzer/assert"
    shutil.copytree(original, tmp_path / "assert")

    # The copy inherits its metadata from this workspace, and so gets another version.
    metadata = {**workspace["package"], "version": "99.0.0"}
    lines = ["[workspace.package]", *(f"{key} = {json.dumps(it)}" for key, it in metadata.items())]
    lines += ["[workspace.lints]", "[workspace.dependencies]", 'inventory = "*"']
    lines += ["[package]", 'name = "user"', "[lib]", 'path = "lib.rs"', "[dependencies]"]
    for name, path in [("one", original), ("other", "assert")]:
        lines.append(f'{name} = {{ package = "modelfuzz-assert", path = "{path}" }}')
    (tmp_path / "Cargo.toml").write_text("\n".join(lines))

    command = ["cargo", "generate-lockfile", "--offline"]
    result = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
    assert result.returncode != 0
    assert "links to the native library `modelfuzz-assert`" in result.stderr
