//! The tables of a cluster file that describe requests, as the user writes them.
//!
//! As in `config::tables`, the doc comments on the fields are user documentation.

use std::collections::BTreeMap;

use modelfuzz_core::operation::Operation;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use toml::{Spanned, Value};

/// A value that can take several shapes, with its position in the cluster file.
pub(crate) type Entry = Spanned<Value>;

/// A table whose keys are names that the user chooses.
pub(crate) type Entries = BTreeMap<String, Entry>;

#[derive(Debug, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub(crate) struct OperationTable {
    /// The request, or a sequence of requests that share a connection. These can have `send` and
    /// `save`, as in `bootstrap.requests`. A request that starts with `$` is a shell command. Omit
    /// the key if a client program implements the operation.
    ///
    /// Example: `request = "SET {key} {value}"`
    #[cfg_attr(test, schemars(with = "Option<shapes::Requests>"))]
    pub request: Option<Value>,

    /// Headers that extend or override `client.headers` for this operation.
    ///
    /// Example: `headers = { Content-Type = "text/csv" }`
    #[serde(default)]
    pub headers: BTreeMap<String, String>,

    /// Arguments that the operation takes in addition to those in its requests.
    ///
    /// Example: `arguments = ["key", "value"]`
    #[serde(default)]
    pub arguments: Vec<String>,

    /// A jq filter that extracts the result from the last reply. If omitted, the result is the
    /// whole reply.
    ///
    /// Example: `result = ".kvs[0].value | @base64d"`
    pub result: Option<String>,

    /// A jq filter for the later replies of a streaming operation, such as a watch. Every output
    /// is one stream item.
    ///
    /// Example: `stream = ".result.events[]?"`
    pub stream: Option<String>,

    /// Whether the stream's first reply already contains items, rather than an acknowledgement.
    ///
    /// Example: `starts_with_items = true`
    #[serde(default)]
    pub starts_with_items: bool,

    /// A regular expression for error replies that count as ordinary results. It must not match a reply that
    /// reports an outage, such as the status 503.
    ///
    /// Example: `expected_errors = "^404"`
    pub expected_errors: Option<String>,

    /// Overrides `client.definite_errors` for this operation.
    ///
    /// Example: `definite_errors = "lease not found"`
    pub definite_errors: Option<String>,

    /// Overrides `client.indefinite_errors` for this operation.
    ///
    /// Example: `indefinite_errors = "^202"`
    pub indefinite_errors: Option<String>,

    /// How often the search calls the operation relative to the others, from 0 to 1000.
    ///
    /// Example: `weight = 2`
    #[serde(default = "default_weight")]
    pub weight: u32,

    /// The name of a set of related operations. Each execution concentrates on one or two groups,
    /// and also calls the operations that have none.
    ///
    /// Example: `group = "hash"`
    pub group: Option<String>,

    /// Whether the operation is a read whose answers `check.replicas` and `check.restart` compare.
    /// It must not change the data.
    ///
    /// Example: `compare = true`
    #[serde(default)]
    pub compare: bool,

    /// Whether the API spec describes the operation. An unchecked operation must not change the
    /// data.
    ///
    /// Example: `check = false`
    #[serde(default = "yes")]
    pub check: bool,

    /// The API spec's action for the operation. If omitted, it is the operation's name in upper
    /// camel case.
    ///
    /// Example: `action = "Get"`
    pub action: Option<String>,

    /// Whether the operation is linearizable even though `check.consistency` is `"sequential"`.
    ///
    /// Example: `linearizable = true`
    #[serde(default)]
    pub linearizable: bool,
}

fn default_weight() -> u32 {
    Operation::new("").weight
}

fn yes() -> bool {
    true
}

#[derive(Debug, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub(crate) struct StatusTable {
    /// The request to send to every server.
    ///
    /// Example: `request = "INFO replication"`
    pub request: String,

    /// A jq filter that extracts the result. If omitted, the result is the whole reply.
    ///
    /// Example: `result = 'capture("role:(?<role>[a-z]+)").role'`
    pub result: Option<String>,
}

#[derive(Debug, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub(crate) struct StepTable {
    /// The request. A plain string is short for a table with only this key.
    ///
    /// Example: `send = "n1 CLUSTER MYID"`
    pub send: String,

    /// Placeholders for later requests, each with a jq filter that extracts its value from the
    /// reply.
    ///
    /// Example: `save = { unseal_key = ".keys[0]", token = ".root_token" }`
    #[serde(default)]
    pub save: BTreeMap<String, String>,

    /// A regular expression that the reply must match before the bootstrap continues. Only valid
    /// in `bootstrap.requests`.
    ///
    /// Example: `retry_until = "cluster_state:ok"`
    pub retry_until: Option<String>,

    /// Whether a recipient gets the request again whenever it restarts or joins. Only valid in
    /// `bootstrap.requests`.
    ///
    /// Example: `after_restart = true`
    #[serde(default)]
    pub after_restart: bool,
}

#[derive(Debug, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub(crate) struct ResultTable {
    /// The operation or operations whose earlier results supply the argument.
    ///
    /// Example: `result_of = ["put", "delete"]`
    #[cfg_attr(test, schemars(with = "shapes::Names"))]
    pub result_of: Value,

    /// A jq path of fields and indices within the result. If omitted, the whole result is used.
    ///
    /// Example: `path = ".revision"`
    pub path: Option<String>,

    /// Whether to also try the value plus and minus one, to find off-by-one errors. Schedules show
    /// these as `@7+1` and `@last-1`. The spec must then handle positions that do not exist yet.
    ///
    /// Example: `neighbours = true`
    #[serde(default)]
    pub neighbours: bool,
}

/// A rule that stands for a value from an earlier reply.
#[derive(Debug, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub(crate) struct ValueTable {
    /// The operation or operations whose results supply the values.
    ///
    /// Example: `result_of = ["member_list", "member_add"]`
    #[cfg_attr(test, schemars(with = "shapes::Names"))]
    pub result_of: Value,

    /// A jq filter whose outputs are the values. If omitted, the whole result is used.
    ///
    /// Example: `path = ".members[].ID"`
    pub path: Option<String>,

    /// The value to use until a reply has had one. If omitted, a request that needs the value is
    /// not sent until then.
    ///
    /// Example: `default = 1`
    #[cfg_attr(test, schemars(with = "Option<shapes::Word>"))]
    pub default: Option<Value>,
}

/// Converts a table. Any other value is shorthand for a table whose only key is `main_key`.
pub(super) fn read<T: DeserializeOwned>(value: &Value, main_key: &str) -> Result<T, String> {
    let table = match value {
        Value::Table(table) => table.clone(),
        other => toml::Table::from_iter([(main_key.to_owned(), other.clone())]),
    };
    T::deserialize(table).map_err(|error| error.to_string().trim().replace('\n', " "))
}

/// Lists the entries in the order of the file. libFuzzer inputs depend on this order.
pub(super) fn in_order(entries: &Entries) -> Vec<(&String, &Entry)> {
    let mut list = Vec::from_iter(entries);
    list.sort_by_key(|(_, entry)| entry.span().start);
    list
}

/// The shapes that an [`Entry`] can take. The reader matches on TOML values instead, because serde
/// cannot say what is wrong inside an untagged enum.
#[cfg(test)]
#[expect(dead_code, reason = "these types only describe the schema")]
pub(crate) mod shapes {
    use schemars::JsonSchema;

    use super::{OperationTable, ResultTable, StatusTable, StepTable, ValueTable};

    pub(crate) type Word = Either<String, i64>;
    pub(crate) type Variable = Either<Word, Vec<Word>>;
    pub(crate) type Rule = Either<Variable, ValueTable>;
    pub(crate) type Names = Either<String, Vec<String>>;
    pub(crate) type Step = Either<String, StepTable>;
    pub(crate) type Requests = Either<String, Vec<Step>>;
    pub(crate) type Operation = Either<Requests, OperationTable>;
    pub(crate) type Status = Either<String, StatusTable>;
    pub(crate) type Argument = Either<Domain, Either<Vec<serde_json::Value>, ResultTable>>;

    #[derive(JsonSchema)]
    #[serde(untagged)]
    pub(crate) enum Either<A, B> {
        First(A),
        Second(B),
    }

    #[derive(JsonSchema)]
    #[serde(rename_all = "lowercase")]
    pub(crate) enum Domain {
        Key,
        Fresh,
        Node,
    }
}
