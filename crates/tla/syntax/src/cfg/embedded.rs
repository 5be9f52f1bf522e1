//! Configurations embedded in a module file, between `---- CONFIG Name ----` and `====`.

use crate::lexer::config_header;

/// Returns the configuration `name` in the text of a `.tla` file, or `None` if there is none.
///
/// All other text is replaced by spaces, so that locations in the configuration match those in the
/// file.
///
/// ```
/// use modelfuzz_syntax::cfg::embedded_config;
///
/// let text = "---- MODULE M ----\n====\n---- CONFIG M ----\nINIT Init\n====\n";
/// assert_eq!(embedded_config(text, "M").unwrap().trim(), "INIT Init");
/// assert_eq!(embedded_config(text, "N"), None);
/// ```
pub fn embedded_config(text: &str, name: &str) -> Option<String> {
    let header = config_header(text, name)?;

    let mut config = String::with_capacity(text.len());
    let mut inside = false;
    for line in text.split_inclusive('\n') {
        // `config` gets one byte for each byte of the text, so its length is the offset of this
        // line.
        let is_header = config.len() == header;
        if line.starts_with("====") {
            inside = false;
        }

        if inside {
            config.push_str(line);
        } else {
            for byte in line.bytes() {
                config.push(if byte == b'\n' { '\n' } else { ' ' });
            }
        }

        if is_header {
            inside = true;
        }
    }
    Some(config)
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::parse_config;
    use crate::source::SourceMap;

    #[test]
    fn errors_are_located_in_the_module_file() {
        let text =
            "Ü ---- CONFIG M ----\n------- CONFIG   M   -----\r\nINIT A\nINIT B\n======\nNEXT C\n";
        let mut sources = SourceMap::default();
        let file = sources.add(Path::new("M.tla"), text.to_owned());

        let error = parse_config(file, &embedded_config(text, "M").unwrap())
            .unwrap_err()
            .render(&sources);
        assert!(
            error.contains("duplicate statement INIT") && error.contains("M.tla:4:1"),
            "{error}"
        );
    }

    #[test]
    fn only_whole_lines_are_headers() {
        for text in [
            "-- CONFIG M ----\n",
            " ---- CONFIG M ----\n",
            "---- CONFIG MM ----\n",
            "---- CONFIGM ----\n",
            "",
        ] {
            assert_eq!(embedded_config(text, "M"), None, "{text}");
        }

        // The end of the file also terminates a configuration.
        assert_eq!(
            embedded_config("---- CONFIG M ----\nNEXT N", "M")
                .as_deref()
                .map(str::trim),
            Some("NEXT N")
        );
    }
}
