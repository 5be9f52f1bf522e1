//! Inserts every mutant into the source files, so that a single build contains them all.
//!
//! ```text
//! modelfuzz-rewriter SOURCE_DIRECTORY OUTPUT_DIRECTORY LEFT_OUT FILE...
//! ```
//!
//! Prints one row per mutant, numbered from 1 in file order. `LEFT_OUT` is a comma-separated,
//! possibly empty list of mutants that keep their numbers and rows but are not inserted.
//!
//! The output needs `runtime.rs` as the module `crate::modelfuzz_mutants`.

mod mutant;
mod operators;
#[cfg(test)]
#[expect(unused, reason = "only the mutated crate uses this module")]
mod runtime;

use std::error::Error;
use std::io::{Write, stdout};
use std::path::Path;
use std::{env, fs};

fn main() -> Result<(), Box<dyn Error>> {
    #[expect(clippy::disallowed_methods, reason = "this is the command line")]
    let arguments: Vec<String> = env::args().collect();
    let [_, source, output, disabled, files @ ..] = arguments.as_slice() else {
        return Err(
            "expected the arguments SOURCE_DIRECTORY OUTPUT_DIRECTORY LEFT_OUT FILE...".into(),
        );
    };
    let disabled = disabled.split_terminator(',').map(str::parse);
    let disabled: Vec<usize> = disabled.collect::<Result<_, _>>()?;

    let mut next_number = 1;
    for file in files {
        let text = fs::read_to_string(Path::new(source).join(file))
            .map_err(|error| format!("could not read {file}: {error}"))?;
        let (mutants, edits) = operators::find(&text, next_number).map_err(|error| {
            let line = error.span().start().line;
            format!("could not parse {file}:{line}: {error}")
        })?;
        next_number += mutants.len();

        let path = Path::new(output).join(file);
        fs::create_dir_all(path.parent().expect("a file is in a directory"))?;
        fs::write(path, mutant::apply(&text, edits, &disabled))?;

        for mutant in mutants {
            writeln!(stdout(), "{}", mutant.row(file))?;
        }
    }
    Ok(())
}
