//! Imports the commands of Redis or Valkey from the replies to `COMMAND DOCS` and `COMMAND`.

use std::collections::BTreeMap;

use modelfuzz_core::trace::Value;
use modelfuzz_server::Draft;

use super::workload::{Imported, Operation, Workload, identifier, optional};

/// The values of the argument types. The simulated clock starts at 1700000000.
const TYPES: [(&str, &[&str]); 6] = [
    ("key", &["k1", "k1", "k1", "k2", "k2", "k3"]),
    ("string", &["1", "1", "a", "a", "2", "b"]),
    ("integer", &["1", "1", "1", "0", "2", "3", "-1", "100000"]),
    ("double", &["1", "1", "0", "1.5", "2", "-1"]),
    ("pattern", &["*", "*", "k1*"]),
    (
        "unix_time",
        &[
            "1",
            "1700000005",
            "1800000000",
            "1700000005000",
            "1800000000000",
        ],
    ),
];

/// The values of the arguments whose types say too little. The most likely value of a range's end
/// selects everything, so that comparisons read all of the data.
const SPECIAL: [(&str, &[&str]); 15] = [
    ("start_integer", &["0", "0", "{integer}"]),
    ("stop_integer end_integer", &["-1", "-1", "{integer}"]),
    ("min_double", &["-inf", "-inf", "{double}"]),
    ("max_double", &["+inf", "+inf", "{double}"]),
    ("min_string", &["0", "0", "0", "-", "[a", "(1"]),
    ("max_string", &["-1", "-1", "2", "+", "[b", "(2"]),
    ("start_string", &["-", "-", "0", "0", "1", "2"]),
    ("end_string", &["+", "+", "1", "2", "9"]),
    ("stop_string", &["-1", "-1", "1", "+"]),
    ("id_string", &["1", "1", "0", "2", "3", "9", ">", ">"]),
    (
        "threshold_string last_id_string lastid_string max_deleted_id_string",
        &["0", "1", "2", "9"],
    ),
    ("group_string groupname_string", &["g"]),
    ("min_idle_time_string", &["0", "0", "1000"]),
    ("operation_string", &["AND", "OR", "XOR", "NOT"]),
    ("encoding_string", &["u8", "i5", "i64"]),
];

/// The command groups that are skipped, with the reasons.
const SKIPPED_GROUPS: [(&str, &str); 4] = [
    ("server cluster sentinel", "it administers the server"),
    (
        "connection pubsub",
        "it changes the connection, which later calls reuse",
    ),
    ("transactions", "it only works in a sequence of requests"),
    ("scripting", "it needs a script"),
];

/// The commands that are skipped in other groups.
const SKIPPED_COMMANDS: [(&str, &str); 4] = [
    (
        "zremrangebylex",
        "its effect is unspecified if the scores differ",
    ),
    (
        "migrate restore restore-asking",
        "it needs another server or a serialised value",
    ),
    ("pfdebug pfselftest", "it is meant for debugging"),
    ("wait waitaof", "it only waits"),
];

/// The server commands that any execution may use, because they affect all types of data.
const MAINTENANCE: [&str; 4] = ["bgrewriteaof", "bgsave", "flushall", "dbsize"];

/// Parts of the names of settings that only change how data is stored. `hll-sparse-max-bytes` is
/// not among them, because `GET` shows the encoding of a HyperLogLog.
const STORAGE_SETTINGS: [&str; 6] = [
    "max-listpack",
    "max-intset",
    "stream-node-max",
    "aof-use-rdb",
    "lazyfree",
    "compress",
];

/// The weight of an operation that every execution may use.
const MAINTENANCE_WEIGHT: u32 = 4;

/// A command or argument: a list that alternates between names and values.
#[derive(Clone, Copy)]
struct Table<'a>(&'a [Value]);

impl<'a> Table<'a> {
    fn entries(self) -> impl Iterator<Item = (String, &'a Value)> {
        self.0
            .as_chunks::<2>()
            .0
            .iter()
            .map(|pair| (text(&pair[0]), &pair[1]))
    }

    fn get(self, name: &str) -> Option<&'a Value> {
        self.entries()
            .find(|(key, _)| key == name)
            .map(|(_, value)| value)
    }

    fn text(self, name: &str) -> String {
        self.get(name).map(text).unwrap_or_default()
    }

    fn list(self, name: &str) -> &'a [Value] {
        self.get(name).map_or(&[], items)
    }

    fn has_flag(self, flag: &str) -> bool {
        self.list("flags").iter().any(|value| text(value) == flag)
    }

    fn arguments(self) -> Vec<Table<'a>> {
        self.list("arguments")
            .iter()
            .map(|value| Table(items(value)))
            .collect()
    }

    /// Returns whether an argument gives the length of the lists after it, as `numkeys` does.
    fn is_count(self) -> bool {
        self.text("name").to_lowercase().starts_with("num") && self.text("type") == "integer"
    }
}

fn text(value: &Value) -> String {
    match value {
        Value::Str(text) => text.to_string(),
        other => other.to_string(),
    }
}

fn items(value: &Value) -> &[Value] {
    match value {
        Value::Seq(items) => items,
        _ => &[],
    }
}

pub(super) fn import(server: &Draft) -> Result<Imported, String> {
    let replies = server.ask(&["COMMAND DOCS", "COMMAND", "CONFIG GET *"]);
    let replies = replies
        .map_err(|error| format!("{error}\nhelp: the import needs Redis 7 or later, or Valkey"))?;
    from_replies(&replies[0], &replies[1], &replies[2])
}

fn from_replies(docs: &Value, commands: &Value, settings: &Value) -> Result<Imported, String> {
    let mut workload = Workload::default();
    workload.client = vec!["protocol = \"redis\"".to_owned()];
    for (name, values) in TYPES {
        workload.add_type(name, values);
    }

    // A row has the name, the flags at index 2, the tips at 7 and the subcommands at 9.
    let mut flags = BTreeMap::new();
    let mut rows = Vec::from_iter(items(commands));
    while let Some(row) = rows.pop().map(items) {
        let column = |index| row.get(index).map_or(&[][..], items);
        let words = Vec::from_iter(column(2).iter().chain(column(7)).map(text));
        flags.extend(row.first().map(|name| (text(name).to_lowercase(), words)));
        rows.extend(column(9));
    }

    // The server lists its commands in the order of a hash table.
    let mut all = BTreeMap::new();
    for (name, command) in Table(items(docs)).entries() {
        match Table(items(command)).list("subcommands") {
            [] => _ = all.insert(name.to_lowercase(), command),
            subcommands => all.extend(
                Table(subcommands)
                    .entries()
                    .map(|(name, docs)| (name.to_lowercase(), docs)),
            ),
        }
    }

    for (name, command) in all {
        let flags = flags.remove(&name).unwrap_or_default();
        add_command(
            &mut workload,
            &name,
            Table(items(command)),
            &flags,
            Table(items(settings)),
        );
    }
    workload.finish()
}

fn add_command(
    workload: &mut Workload,
    name: &str,
    command: Table<'_>,
    flags: &[String],
    settings: Table<'_>,
) {
    let words = word(&name.replace('|', " ").to_uppercase());
    let has_flag = |flag: &str| flags.iter().any(|known| known == flag);

    let is_maintenance = MAINTENANCE.contains(&name) || name == "config|set";
    if !is_maintenance && let Some(reason) = reason_to_skip(name, &command.text("group")) {
        return workload.skip(&words, reason);
    }

    // Sorting a set by other keys leaves the order of ties unspecified.
    let mut arguments = command.arguments();
    arguments.retain(|it| name != "sort_ro" || it.text("token") != "BY");

    let arguments = match name {
        "config|set" => storage_settings(workload, settings),
        _ => sequence(workload, &arguments, None),
    };
    let operation = Operation {
        headers: BTreeMap::new(),
        name: workload.reserve_name(name),
        request: format!("{words}{arguments}"),
        group: (!is_maintenance).then(|| command.text("group")),
        is_read: has_flag("readonly")
            && !has_flag("nondeterministic_output")
            && !is_lexicographical(name),
        weight: is_maintenance.then_some(if name == "flushall" {
            1
        } else {
            MAINTENANCE_WEIGHT
        }),
        is_stream: false,
    };

    if operation.is_read && has_flag("nondeterministic_output_order") {
        workload.sort.push(format!(".{}", operation.name));
    }
    workload.add_operation(operation);
}

/// Returns whether a command or an option selects a lexicographical range of a sorted set. The result is
/// unspecified if the scores differ, and depends on the set's encoding.
fn is_lexicographical(word: &str) -> bool {
    let word = word.to_lowercase();
    word.ends_with("bylex") || word == "zlexcount"
}

fn reason_to_skip(name: &str, group: &str) -> Option<&'static str> {
    let find = |table: &[(&str, &'static str)], wanted| {
        let mut rows = table.iter();
        rows.find(|(names, _)| names.split(' ').any(|name| name == wanted))
            .map(|(_, reason)| *reason)
    };

    let is_help = name.ends_with("|help").then_some("it only prints help");
    find(&SKIPPED_GROUPS, group)
        .or(find(&SKIPPED_COMMANDS, name))
        .or(is_help)
}

fn storage_settings(workload: &mut Workload, settings: Table<'_>) -> String {
    let mut alternatives = Vec::new();
    for (name, value) in settings.entries() {
        if STORAGE_SETTINGS.iter().any(|part| name.contains(part)) {
            let values = if ["yes", "no"].contains(&&*text(value)) {
                "yes|no"
            } else {
                "0|1|2|128"
            };
            alternatives.push(format!("{} {{({values})}}", word(&name)));
        }
    }

    alternatives.sort();
    if alternatives.is_empty() {
        return String::new();
    }
    format!(" {}", workload.add_rule("storage_setting", &alternatives))
}

/// Converts some arguments. Each part starts with a space. If `count` is given, every list has this
/// length.
fn sequence(workload: &mut Workload, arguments: &[Table<'_>], count: Option<usize>) -> String {
    // `XREAD STREAMS k1 k2 0 0` has as many IDs as keys, and `ZUNION 2 k1 k2` counts its keys.
    let is_list = |argument: &Table<'_>| argument.has_flag("multiple");
    let required_lists = arguments
        .iter()
        .filter(|it| is_list(it) && !it.has_flag("optional"))
        .count();
    let first = arguments
        .iter()
        .position(|it| it.is_count() || required_lists > 1 && is_list(it));

    if let (None, Some(first), Some(last)) = (count, first, arguments.iter().rposition(is_list))
        && first < last
    {
        let counted =
            [1, 1, 2, 3].map(|count| sequence(workload, &arguments[first..=last], Some(count)));
        return format!(
            "{}{{({})}}{}",
            sequence(workload, &arguments[..first], None),
            counted.join("|"),
            sequence(workload, &arguments[last + 1..], None)
        );
    }
    arguments
        .iter()
        .map(|it| argument(workload, *it, count))
        .collect()
}

fn argument(workload: &mut Workload, argument: Table<'_>, count: Option<usize>) -> String {
    let mut token = match argument.get("token").map(text) {
        Some(token) if token.is_empty() => " \"\"".to_owned(),
        Some(token) => format!(" {}", word(&token)),
        None => String::new(),
    };

    let mut value = match (&*argument.text("type"), count) {
        (_, Some(count)) if argument.is_count() => format!(" {count}"),
        ("pure-token", _) => String::new(),
        ("block", _) => sequence(workload, &argument.arguments(), None),
        ("oneof", _) => {
            let variants = argument.arguments().into_iter();
            let variants = variants.filter(|it| !is_lexicographical(&it.text("token")));
            let variants = Vec::from_iter(variants.map(|it| self::argument(workload, it, None)));
            format!("{{({})}}", variants.join("|"))
        }
        (kind, _) => format!(" {}", values(workload, &argument.text("name"), kind)),
    };

    if argument.has_flag("multiple") {
        if argument.has_flag("multiple_token") {
            value.insert_str(0, &std::mem::take(&mut token));
        }
        value = match count {
            Some(count) => value.repeat(count),
            None => format!("{{({value})+}}"),
        };
    }

    if argument.has_flag("optional") {
        optional(&(token + &value))
    } else {
        token + &value
    }
}

/// Returns the placeholder for an argument's values.
fn values(workload: &mut Workload, name: &str, kind: &str) -> String {
    let kind = identifier(kind);
    let kind = if TYPES.iter().any(|(known, _)| *known == kind) {
        &kind
    } else {
        "string"
    };
    if kind == "key" {
        return "{key}".to_owned();
    }

    let rule = identifier(&format!("{}_{kind}", name.to_lowercase()));
    match SPECIAL
        .iter()
        .find(|(names, _)| names.split(' ').any(|name| name == rule))
    {
        Some((_, values)) => workload.add_rule(&rule, values),
        None => workload.add_rule(&rule, &[format!("{{{kind}}}")]),
    }
}

/// Removes the characters that have a meaning in requests from a word that the server has sent.
fn word(text: &str) -> String {
    match text {
        "$" => text.to_owned(),
        _ => text.replace(|c: char| c.is_control() || "{}|$".contains(c), ""),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn reply(json: &serde_json::Value) -> Value {
        match json.as_array() {
            Some(items) => Value::Seq(items.iter().map(reply).collect()),
            None => Value::str(json.as_str().unwrap()),
        }
    }

    fn imported() -> String {
        let option = |token| json!(["type", "pure-token", "token", token]);
        let order = json!([
            "type",
            "oneof",
            "arguments",
            [option("BYSCORE"), option("BYLEX")]
        ]);
        let docs = json!([
            "zrange",
            ["group", "sorted-set", "arguments", [order]],
            "zlexcount",
            ["group", "sorted-set"],
            "sort_ro",
            [
                "group",
                "generic",
                "arguments",
                [option("BY"), option("ALPHA")]
            ],
            "zremrangebylex",
            ["group", "sorted-set"],
            "config|set",
            ["group", "server"],
        ]);
        let commands = json!([
            ["zrange", "", ["readonly"]],
            ["zlexcount", "", ["readonly"]]
        ]);
        let settings = json!(["zset-max-listpack-entries", "128"]);

        let imported = from_replies(&reply(&docs), &reply(&commands), &reply(&settings));
        imported.unwrap().text
    }

    #[test]
    fn no_unspecified_order_is_compared_or_changes_data() {
        let text = imported();
        let line = |start| text.lines().find(|line| line.starts_with(start));

        let range = line("zrange =").unwrap();
        assert!(range.contains("compare") && range.contains("BYSCORE") && !range.contains("BYLEX"));
        assert!(!line("zlexcount =").unwrap().contains("compare"));
        assert_eq!(line("zremrangebylex ="), None);
        assert!(line("sort_ro =").unwrap().contains("SORT_RO ALPHA"));
    }

    #[test]
    fn a_limit_may_be_zero() {
        assert!(imported().contains("zset-max-listpack-entries {(0|"));
    }
}
