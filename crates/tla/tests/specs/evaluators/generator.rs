//! Generates well-typed expressions and actions from templates.
//!
//! In the template `{_i \in $S : $B:i}`, `_i` becomes a new name, `$S` becomes a set, and `$B:i`
//! becomes a boolean that may use the name. [`grammar`] lists the type letters, and
//! [`Generator::bind`] lists the name letters. `$T` has the type of the whole template.

use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use rand_pcg::Pcg64;

const INTEGERS: &[&str] = &[
    "($I + $I)",
    "($I + 1)",
    "($I - $I)",
    "(($I * $I) % 5)",
    "$F[$K]",
    "$R.a",
    "Len($Q)",
    "Cardinality($S)",
    "Head(Append($Q, $I))",
    "Sum($Q)",
    r"(CHOOSE _k \in 1..3 : $B:k \/ _k = 3)",
    "Twice(LAMBDA _i : $I:i, $I)",
    r"(CHOOSE _i \in $S \cup {4} : $B:i \/ _i = 4)",
    r"[_k \in 1..3, _i \in {0, 1} |-> $I:ki][$K, 1]",
    r"(LET _g[_i \in 0..3] == IF _i = 0 THEN $I ELSE _g[_i - 1] + $I:i IN _g[$K] + $I:g)",
    r"(LET _g[_i \in Nat] == IF _i < 2 THEN $I:i ELSE $I:i - _g[_i - 2] IN $I:g + _g[$K])",
    "(LET RECURSIVE _h(_, _)
        _h(_k, _i) == IF _k = 1 THEN $I:i ELSE $I:ki + _h(_k - 1, $I:ki)
        IN _h($K, $I))",
];

/// The integers 1, 2 and 3, which are the domain of all functions.
const KEYS: &[&str] = &["(($I % 3) + 1)", "(4 - $K)"];

const BOOLEANS: &[&str] = &[
    "($I < $I)",
    "($I >= $I)",
    "($I = $I)",
    "($S = $S)",
    "($F # $F)",
    "($Q = $Q)",
    "($R # $R)",
    r"(\lnot $B)",
    r"($B /\ $B)",
    r"($B \/ $B)",
    "($B => $B)",
    "($B <=> $B)",
    r"($I \in $S)",
    r"($I \notin $S)",
    r"($S \subseteq $S)",
    r"($S \in SUBSET $S)",
    r"($Q \in Seq($S))",
    r"($F \in [1..3 -> $S])",
    r"($R \in [a : $S, b : SUBSET $S])",
    r"(<<$I, $I>> \in $P)",
    r"($I \in {_i \in Nat : $B:i})",
    r"(\A _i \in $S : $B:i)",
    r"(\E _i \in $S, _j \in $S : $B:ij)",
    r"(\A _k \in {1, 2} : $B:k)",
    r"(\A _k \in (1..3) \ {$I} : $B:k)",
    r"(\E _k, _i \in {2, 3} : $B:ki)",
    r"(\A <<_i, _j>> \in $P : $B:ij)",
    r"(\E _r \in {$R, $R} : $B:r)",
];

const SETS: &[&str] = &[
    "{$I, $I}",
    "($K..$K)",
    r"($S \cup $S)",
    r"($S \cap $S)",
    r"($S \ {$I})",
    "$R.b",
    "(DOMAIN $Q)",
    r"{_i \in $S : $B:i}",
    r"{_k \in 1..3 : $B:k}",
    r"{$I:i : _i \in $S}",
    r"{$I:k : _k \in 1..3}",
    r"{$I:ki : _k \in {1, 3}, _i \in $S}",
    r"{$I:ij : <<_i, _j>> \in $P}",
    r"(UNION {$S:i : _i \in $S})",
];

const PAIRS: &[&str] = &[
    r"($S \X $S)",
    r"{<<$I:i, _i>> : _i \in $S}",
    r"{<<_i, _j>> \in $P : $B:ij}",
];

const FUNCTIONS: &[&str] = &[
    "<<$I, $I, $I>>",
    r"[_k \in 1..3 |-> $I:k]",
    r"[_k \in DOMAIN $F |-> $I:k]",
    "[$F EXCEPT ![$K] = @ + $I:@]",
    "[$F EXCEPT ![$K] = $I:@, ![$K] = $I:@]",
    "[[a |-> $F] EXCEPT !.a[$K] = $I:@].a",
    "(($K :> $I) @@ $F)",
];

const SEQUENCES: &[&str] = &[
    "<<$I>>",
    "Append($Q, $I)",
    r"($Q \o $Q)",
    "Tail($F)",
    "SubSeq($F, $K, $K)",
    "SelectSeq($Q, LAMBDA _i : $B:i)",
];

const RECORDS: &[&str] = &[
    "[a |-> $I, b |-> $S]",
    "[$R EXCEPT !.a = $I:@]",
    r"[$R EXCEPT !.b = @ \cup $S, !.a = @ + 1]",
];

const STEPS_OF_X: &[&str] = &["(x' = $I)", r"(x' \in $S)", "Assign(x', $I)"];

const STEPS_OF_F: &[&str] = &[
    "(f' = $F)",
    "(f' = [f EXCEPT ![$K] = $I:@])",
    r"(f' \in {$F, $F})",
];

/// Actions that assign both `x'` and `f'`.
const ACTIONS: &[&str] = &[
    r"($X /\ $Y:')",
    r"($Y /\ $X /\ $B:')",
    r"($X /\ $Y:' /\ $X:')",
    r"(LET _i == x' + $I IN $X /\ $Y:i)",
    r"(LET _i == x + $I IN $X:i /\ f' = <<_i, (x + 1)', $I:i>>)",
    r"($A /\ (Top' >= Top \/ $B:'))",
];

const ANY_ACTION: &[&str] = &[
    r"($T \/ $T)",
    r"(\A _k \in {1, 2} : $T:k \/ $T)",
    r"((\A _i \in $S : $B:i \/ $B) /\ $T)",
    r"($B /\ $T)",
    r"(($B \/ $B) /\ $T)",
    r"(\E _i \in $S : $T:i)",
    r"(\E _k \in {1, 2} : $T:k)",
    r"(\E <<_i, _j>> \in $P : $T:ij)",
];

const ANY_TYPE: &[&str] = &[
    "(IF $B THEN $T ELSE $T)",
    "(CASE $B -> $T [] $B -> $T [] OTHER -> $T)",
    "(LET _i == $I IN $T:i)",
    "(LET _i == $I _j == $I:i IN $T:ij)",
    "(LET _b == $B _s == $S:b IN $T:bs)",
    "(LET _f == $F _r == $R:f IN $T:fr)",
    "(LET _o(_i) == $I:i IN $T:o)",
    "(LET _h(_i, _f) == $T:if IN _h($I, $F))",
];

/// Returns the simplest expressions of a type, and its templates.
fn grammar(kind: char) -> (&'static [&'static str], &'static [&'static str]) {
    match kind {
        'I' => (&["0", "2", "x", "f[$K]", "r.a", "$K"], INTEGERS),
        'K' => (&["1", "2", "3"], KEYS),
        'B' => (&["TRUE", "FALSE", "($I < $I)", "($I # $I)"], BOOLEANS),
        'S' => (&["{}", "{0, 2}", "(1..3)", "s", "r.b"], SETS),
        'P' => (&["{<<0, 1>>, <<2, 0>>}", r"(s \X {1})"], PAIRS),
        'F' => (&["f", "f", "<<2, 0, 1>>"], FUNCTIONS),
        'Q' => (&["q", "<<>>", "$F"], SEQUENCES),
        'R' => (&["r", "[a |-> 1, b |-> {2}]"], RECORDS),
        'X' => (&["(x' = $I)", "(UNCHANGED x)"], STEPS_OF_X),
        'Y' => (&["(f' = <<$I, $I, 0>>)", "(UNCHANGED f)"], STEPS_OF_F),
        'A' => (&[r"($X /\ $Y:')"], ACTIONS),
        _ => panic!("`{kind}` is not a type"),
    }
}

pub struct Generator {
    random: Pcg64,
    /// The types and the templates of the names and earlier expressions that are valid here.
    scope: Vec<(char, String)>,
    /// The number of templates so far, which makes their names unique.
    templates: usize,
}

impl Generator {
    pub fn new(seed: u64) -> Generator {
        Generator {
            random: Pcg64::seed_from_u64(seed),
            scope: Vec::new(),
            templates: 0,
        }
    }

    /// Fills a template with expressions whose nesting depth is about `depth`.
    pub fn fill(&mut self, template: &str, depth: u32) -> String {
        self.templates += 1;
        let number = self.templates;

        let mut text = String::new();
        let mut letters = template.chars().peekable();
        while let Some(letter) = letters.next() {
            if letter == '_'
                && let Some(name) = letters.next_if(char::is_ascii_lowercase)
            {
                text += &format!("{name}{number}");
            } else if letter == '$' {
                let kind = letters.next().expect("a type follows `$`");
                let outer = self.scope.len();
                let has_names = letters.next_if_eq(&':').is_some();
                while has_names
                    && let Some(name) = letters.next_if(|c| matches!(c, 'a'..='z' | '@' | '\''))
                {
                    self.bind(name, number);
                }

                text += &self.expression(kind, depth);
                if has_names {
                    self.scope.truncate(outer);
                }
            } else {
                text.push(letter);
            }
        }
        text
    }

    /// Adds the uses of a name to the scope.
    fn bind(&mut self, name: char, number: usize) {
        let uses: &[(char, &str)] = match name {
            'i' | 'j' => &[('I', "_"), ('I', "(_ + 1)")],
            'k' => &[('K', "_"), ('I', "_"), ('I', "f[_]")],
            'b' => &[('B', "_")],
            's' => &[('S', "_")],
            'f' => &[('F', "_"), ('I', "_[$K]")],
            'r' => &[('R', "_"), ('I', "_.a")],
            'g' => &[('I', "_[$K]")],
            'o' => &[('I', "_($I)")],
            '@' => &[('I', "@"), ('I', "(@ + 1)")],
            '\'' => &[('I', "x'"), ('I', "(x' + 1)")],
            _ => panic!("`{name}` is not a name"),
        };
        for (kind, template) in uses {
            self.scope
                .push((*kind, template.replace('_', &format!("{name}{number}"))));
        }
    }

    fn expression(&mut self, kind: char, depth: u32) -> String {
        let template = self
            .template(kind, depth)
            .replace("$T", &format!("${kind}"));
        let text = self.fill(&template, depth.saturating_sub(1));

        // The fast evaluator reuses results, so some expressions must recur.
        if text.len() < 80 && self.random.random_bool(0.2) {
            self.scope.push((kind, text.clone()));
        }
        text
    }

    fn template(&mut self, kind: char, depth: u32) -> &str {
        let is_leaf = depth == 0 || self.random.random_bool(0.2);
        if is_leaf && self.random.random_bool(0.7) {
            // Inner names are more likely than outer ones.
            for (known, template) in self.scope.iter().rev() {
                if *known == kind && self.random.random_bool(0.3) {
                    return template;
                }
            }
        }

        let (leaves, nested) = grammar(kind);
        let templates = if is_leaf {
            leaves
        } else if self.random.random_bool(0.25) {
            ANY_TYPE
        } else if "AXY".contains(kind) && self.random.random_bool(0.5) {
            ANY_ACTION
        } else {
            nested
        };
        templates
            .choose(&mut self.random)
            .expect("no list is empty")
    }
}
