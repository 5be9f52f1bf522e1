//! Runs a script on a page in Chromium. Set `CHROMIUM` to use another browser.

use std::fs;
use std::path::Path;
use std::process::Command;

/// The width and height of the browser's window in pixels.
pub type Window = (u32, u32);

/// The window of a small laptop.
pub const LAPTOP: Window = (1280, 800);

/// Opens a page with an added script, and returns the text of the `<pre id="report">` that the
/// script adds. Returns `None` if there is no browser. The page is written to `directory`.
#[expect(
    clippy::disallowed_methods,
    reason = "the user may have another browser"
)]
pub fn run_script(
    page: &str,
    script: &str,
    directory: &Path,
    window: Window,
    is_dark: bool,
) -> Option<String> {
    let name = std::env::var("CHROMIUM").unwrap_or_else(|_| "chromium".to_owned());
    let version = Command::new(&name).arg("--version").output();
    if !version.is_ok_and(|output| output.status.success()) {
        crate::skip(&format!(
            "could not run {name}; set CHROMIUM to the path of Chromium"
        ));
        return None;
    }

    fs::create_dir_all(directory).unwrap();
    let file = directory.join("page.html");
    let page = page.replace("</body>", &format!("<script>{script}</script></body>"));
    fs::write(&file, page).unwrap();

    // Chromium's sandbox does not work in most containers.
    let output = Command::new(name)
        .args(["--headless", "--no-sandbox", "--disable-gpu"])
        .args(["--disable-background-networking", "--dump-dom"])
        .arg(format!("--window-size={},{}", window.0, window.1))
        .arg(format!(
            "--user-data-dir={}",
            directory.join("profile").display()
        ))
        .arg(format!(
            "--blink-settings=preferredColorScheme={}",
            u8::from(!is_dark)
        ))
        .arg(format!("file://{}", file.display()))
        .output()
        .unwrap();

    let dom = String::from_utf8_lossy(&output.stdout);
    let report = dom.split("<pre id=\"report\">").nth(1);
    let Some((report, _)) = report.and_then(|rest| rest.split_once("</pre>")) else {
        panic!(
            "no report: {dom}\n{}",
            String::from_utf8_lossy(&output.stderr)
        );
    };

    // The browser has escaped the text.
    let report = report.replace("&lt;", "<").replace("&gt;", ">");
    Some(report.replace("&amp;", "&"))
}
