//! Shared by the TLA+ fuzz targets: checks a spec like `modelfuzz check`, with limits that keep
//! executions short.

use modelfuzz_checker::{CheckLimits, check};
use modelfuzz_spec::Spec;
use modelfuzz_tla::Limits;
use modelfuzz_tla::loader::Memory;

/// Loads a spec and explores some of its states, also exercising error rendering. Returns whether
/// any state was found.
pub(crate) fn explore(spec: &str, config: &str) -> bool {
    // The file name must match the module name.
    let name = spec
        .split("MODULE")
        .nth(1)
        .and_then(|rest| rest.split_whitespace().next())
        .unwrap_or("M");
    let files = vec![
        (format!("{name}.tla"), spec.to_owned()),
        ("M.cfg".to_owned(), config.to_owned()),
    ];

    let spec = match Spec::load(&Memory::new(files), &format!("{name}.tla"), "M.cfg") {
        Ok(spec) => spec,
        Err(error) => {
            std::hint::black_box(error.render());
            return false;
        }
    };

    let evaluation = Limits {
        steps: 20_000,
        ..Limits::default()
    };
    let limits = CheckLimits {
        states: 50,
        depth: 6,
        evaluation,
        ..CheckLimits::default()
    };

    let found = check(&spec, limits);
    if let modelfuzz_checker::Verdict::Error { error, .. } = &found.verdict {
        std::hint::black_box(error.to_diagnostic().render(spec.sources()));
    }
    found.generated > 0
}
