//! Finds the mutants of a source file.
//!
//! | Operator | Mutant |
//! | --- | --- |
//! | `true`, `false` | a condition always has this value |
//! | `operand_true`, `operand_false` | an operand of `&&` or `\|\|` has no effect |
//! | `boundary` | `<` and `<=` are exchanged, or `>` and `>=` |
//! | `drop_one` | `+ 1` or `- 1` has no effect |
//! | `skip_assign` | `=`, `+=` or `-=` does not change a field |
//! | `skip_call` | a statement does not call its function |
//!
//! Tests, constants, macros, `fmt`, and an `if` that only logs or panics are not mutated.
//!
//! Published results refer to mutants by number. Changing or reordering operators renumbers them.

use std::mem;
use std::ops::Range;

use proc_macro2::Span;
use syn::spanned::Spanned;
use syn::visit::{self, Visit};
use syn::{Attribute, BinOp, Block, Expr, ExprBinary, Lit, Meta, Signature, Stmt, UnOp};

use crate::mutant::{Edit, Function, Mutant};

/// The path of `runtime.rs` in the mutated crate.
const RUNTIME: &str = "crate::modelfuzz_mutants";

/// The macros that only log or panic.
const QUIET_MACROS: [&str; 7] = ["trace", "debug", "info", "warn", "error", "fatal", "panic"];

/// Returns the mutants of a source file, with numbers from `first_number` on, and their edits.
///
/// # Errors
///
/// Returns an error if the text is not Rust.
pub fn find(text: &str, first_number: usize) -> syn::Result<(Vec<Mutant>, Vec<Edit>)> {
    let file = syn::parse_file(text)?;

    // syn's offsets exclude a byte order mark or shebang line.
    let mark = text.len() - text.trim_start_matches('\u{feff}').len();
    let mut finder = Finder {
        first_number,
        skipped_bytes: mark + file.shebang.as_ref().map_or(0, String::len),
        function: None,
        mutants: Vec::new(),
        edits: Vec::new(),
    };

    if !is_test(&file.attrs) {
        finder.visit_file(&file);
    }
    Ok((finder.mutants, finder.edits))
}

/// A visitor that collects mutants. It adds the edits of an expression from left to right.
struct Finder {
    first_number: usize,
    skipped_bytes: usize,
    /// The current function, or `None` in a const context.
    function: Option<Function>,
    mutants: Vec<Mutant>,
    edits: Vec<Edit>,
}

impl Finder {
    /// Adds a mutant, and returns its number.
    fn add(&mut self, operator: &'static str, code: &Expr) -> usize {
        let number = self.first_number + self.mutants.len();
        self.mutants.push(Mutant {
            number,
            function: self.function.clone().expect("only functions get mutants"),
            operator,
            span: code.span(),
        });
        number
    }

    fn edit(&mut self, mutant: usize, bytes: Range<usize>, text: &str) {
        self.edits.push(Edit {
            mutant,
            bytes: bytes.start + self.skipped_bytes..bytes.end + self.skipped_bytes,
            text: text.to_owned(),
        });
    }

    fn insert_before(&mut self, mutant: usize, code: &Expr, text: &str) {
        let start = code.span().byte_range().start;
        self.edit(mutant, start..start, text);
    }

    fn insert_after(&mut self, mutant: usize, code: &Expr, text: &str) {
        let end = code.span().byte_range().end;
        self.edit(mutant, end..end, text);
    }

    fn replace(&mut self, mutant: usize, span: Span, text: &str) {
        self.edit(mutant, span.byte_range(), text);
    }

    fn function(&mut self, attributes: &[Attribute], signature: &Signature, body: &Block) {
        if is_test(attributes) || signature.constness.is_some() || signature.ident == "fmt" {
            return;
        }

        let outer = self.function.replace(Function {
            name: signature.ident.to_string(),
            first_line: signature.span().start().line,
            last_line: body.span().end().line,
        });
        self.visit_block(body);
        self.function = outer;
    }

    /// Adds the mutants of a whole condition.
    fn condition(&mut self, condition: &Expr) {
        // A condition with `let` cannot be the argument of a function.
        if has_let(condition) {
            self.parts(condition);
        } else {
            self.force(condition, &[("true", true), ("false", false)]);
        }
    }

    /// Adds mutants for an `&&` or `||` operand. `neutral` is the value that has no effect.
    /// The other value would repeat a mutant of the whole condition.
    fn operand(&mut self, operand: &Expr, neutral: bool) {
        let is_chain = matches!(operand, Expr::Binary(inner) if neutral_of(inner) == Some(neutral));
        if is_chain || has_let(operand) {
            self.parts(operand);
        } else if neutral {
            self.force(operand, &[("operand_true", true)]);
        } else {
            self.force(operand, &[("operand_false", false)]);
        }
    }

    /// Adds mutants that replace the value of a condition. Its side effects still happen.
    fn force(&mut self, condition: &Expr, operators: &[(&'static str, bool)]) {
        let mut numbers = Vec::new();
        for (operator, _) in operators {
            numbers.push(self.add(operator, condition));
        }

        for (&number, (_, value)) in numbers.iter().zip(operators).rev() {
            let call = format!(" {RUNTIME}::force({number}, {value}, ");
            self.insert_before(number, condition, &call);
        }
        self.parts(condition);
        for number in numbers {
            self.insert_after(number, condition, ")");
        }
    }

    /// Adds mutants for a condition's subexpressions.
    fn parts(&mut self, condition: &Expr) {
        match condition {
            Expr::Paren(inner) => self.parts(&inner.expr),
            Expr::Unary(inner) if matches!(inner.op, UnOp::Not(_)) => self.parts(&inner.expr),
            Expr::Binary(binary) => {
                if let Some(neutral) = neutral_of(binary) {
                    self.operand(&binary.left, neutral);
                    self.operand(&binary.right, neutral);
                } else if let Some(operator) = order_of(binary) {
                    self.boundary(condition, binary, operator);
                } else {
                    visit::visit_expr(self, condition);
                }
            }
            _ => visit::visit_expr(self, condition),
        }
    }

    fn boundary(&mut self, code: &Expr, binary: &ExprBinary, operator: &str) {
        let number = self.add("boundary", code);
        let call = format!(" {RUNTIME}::compare!({number}, {operator}, ");

        self.insert_before(number, code, &call);
        self.visit_expr(&binary.left);
        self.replace(number, binary.op.span(), ",");
        self.visit_expr(&binary.right);
        self.insert_after(number, code, ")");
    }

    fn drop_one(&mut self, code: &Expr, binary: &ExprBinary) {
        let number = self.add("drop_one", code);
        self.visit_expr(&binary.left);

        let one = format!("(if {RUNTIME}::applies({number}, true) {{ 0 }} else {{ 1 }})");
        self.replace(number, binary.right.span(), &one);
    }

    fn skip_assignment(&mut self, code: &Expr, assignment: &syn::ExprAssign) {
        let number = self.add("skip_assign", code);

        self.insert_before(number, code, &format!(" {RUNTIME}::assign!({number}, "));
        self.replace(number, assignment.eq_token.span, ",");
        self.visit_expr(&assignment.right);
        self.insert_after(number, code, ")");
    }

    fn skip_update(&mut self, code: &Expr, binary: &ExprBinary, operator: &str) {
        let number = self.add("skip_assign", code);
        let call = format!(" {RUNTIME}::update!({number}, {operator}, ");

        self.insert_before(number, code, &call);
        self.replace(number, binary.op.span(), ",");
        self.insert_after(number, code, ")");
    }

    fn skip_call(&mut self, call: &Expr) {
        let number = self.add("skip_call", call);
        let guard = format!("if !{RUNTIME}::applies({number}, true) {{ ");

        self.insert_before(number, call, &guard);
        visit::visit_expr(self, call);
        self.insert_after(number, call, "; }");
    }
}

impl Visit<'_> for Finder {
    fn visit_item(&mut self, item: &syn::Item) {
        // A function can contain items, such as constants.
        let outer = mem::take(&mut self.function);
        match item {
            syn::Item::Mod(module) if is_test(&module.attrs) => {}
            syn::Item::Impl(block) if is_test(&block.attrs) => {}
            syn::Item::Fn(item) => self.function(&item.attrs, &item.sig, &item.block),
            _ => visit::visit_item(self, item),
        }
        self.function = outer;
    }

    fn visit_impl_item_fn(&mut self, item: &syn::ImplItemFn) {
        self.function(&item.attrs, &item.sig, &item.block);
    }

    fn visit_trait_item_fn(&mut self, item: &syn::TraitItemFn) {
        if let Some(body) = &item.default {
            self.function(&item.attrs, &item.sig, body);
        }
    }

    // The next four are const contexts.
    fn visit_type(&mut self, _: &syn::Type) {}

    fn visit_generic_argument(&mut self, _: &syn::GenericArgument) {}

    fn visit_expr_const(&mut self, _: &syn::ExprConst) {}

    fn visit_expr_repeat(&mut self, array: &syn::ExprRepeat) {
        self.visit_expr(&array.expr);
    }

    fn visit_stmt(&mut self, statement: &Stmt) {
        match statement {
            Stmt::Expr(call @ (Expr::Call(_) | Expr::MethodCall(_)), Some(_)) => {
                self.skip_call(call);
            }
            _ => visit::visit_stmt(self, statement),
        }
    }

    fn visit_arm(&mut self, arm: &syn::Arm) {
        if let syn::Pat::Guard(guarded) = &arm.pat {
            self.condition(&guarded.guard);
        }
        self.visit_expr(&arm.body);
    }

    fn visit_expr_if(&mut self, code: &syn::ExprIf) {
        if code.else_branch.is_none() && only_logs_or_panics(&code.then_branch) {
            return;
        }

        self.condition(&code.cond);
        self.visit_block(&code.then_branch);
        if let Some((_, other)) = &code.else_branch {
            self.visit_expr(other);
        }
    }

    fn visit_expr(&mut self, code: &Expr) {
        if self.function.is_none() {
            return;
        }

        match code {
            Expr::Assign(assignment) if is_field(&assignment.left) => {
                self.skip_assignment(code, assignment);
            }
            Expr::Binary(binary) if is_boolean(binary) => self.condition(code),
            Expr::Binary(binary) => match binary.op {
                BinOp::AddAssign(_) if is_field(&binary.left) => {
                    self.skip_update(code, binary, "+=");
                }
                BinOp::SubAssign(_) if is_field(&binary.left) => {
                    self.skip_update(code, binary, "-=");
                }
                BinOp::Add(_) | BinOp::Sub(_) if is_one(&binary.right) => {
                    self.drop_one(code, binary);
                }
                _ => visit::visit_expr(self, code),
            },
            _ => visit::visit_expr(self, code),
        }
    }
}

/// Returns the identity element of `&&` or `||`.
fn neutral_of(binary: &ExprBinary) -> Option<bool> {
    match binary.op {
        BinOp::And(_) => Some(true),
        BinOp::Or(_) => Some(false),
        _ => None,
    }
}

/// Returns the operator if it compares the order of two values.
fn order_of(binary: &ExprBinary) -> Option<&'static str> {
    match binary.op {
        BinOp::Lt(_) => Some("<"),
        BinOp::Le(_) => Some("<="),
        BinOp::Gt(_) => Some(">"),
        BinOp::Ge(_) => Some(">="),
        _ => None,
    }
}

fn is_boolean(binary: &ExprBinary) -> bool {
    let is_equality = matches!(binary.op, BinOp::Eq(_) | BinOp::Ne(_));
    is_equality || neutral_of(binary).is_some() || order_of(binary).is_some()
}

fn has_let(condition: &Expr) -> bool {
    match condition {
        Expr::Let(_) => true,
        Expr::Binary(binary) => has_let(&binary.left) || has_let(&binary.right),
        _ => false,
    }
}

fn is_field(code: &Expr) -> bool {
    matches!(code, Expr::Field(_))
}

fn is_one(code: &Expr) -> bool {
    let Expr::Lit(literal) = code else {
        return false;
    };
    matches!(&literal.lit, Lit::Int(number) if number.to_string() == "1")
}

fn only_logs_or_panics(block: &Block) -> bool {
    block.stmts.iter().all(|statement| match statement {
        Stmt::Macro(call) => is_one_of(&call.mac.path, &QUIET_MACROS),
        Stmt::Expr(Expr::Macro(call), _) => is_one_of(&call.mac.path, &QUIET_MACROS),
        _ => false,
    })
}

/// Returns whether the attributes include `#[test]` or `#[cfg(test)]`.
fn is_test(attributes: &[Attribute]) -> bool {
    attributes.iter().any(|attribute| match &attribute.meta {
        Meta::List(list) if list.path.is_ident("cfg") => {
            let condition = list.tokens.to_string().replace(' ', "");
            condition == "test" || condition.starts_with("all(test,")
        }
        other => is_one_of(other.path(), &["test"]),
    })
}

/// Returns whether a path ends with one of the names.
fn is_one_of(path: &syn::Path, names: &[&str]) -> bool {
    let last = path.segments.last().expect("a path has a segment");
    names.iter().any(|name| last.ident == name)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::mutant::apply;

    /// Returns the operator and code for each mutant in a function body.
    fn mutants_in(body: &str) -> Vec<String> {
        let text = format!("fn f() {{ {body} }}");
        let (mutants, edits) = find(&text, 1).unwrap();
        syn::parse_file(&apply(&text, edits, &[])).unwrap();

        let describe =
            |mutant: &Mutant| format!("{} {}", mutant.operator, &text[mutant.span.byte_range()]);
        mutants.iter().map(describe).collect()
    }

    #[test]
    fn a_condition_comes_before_its_parts() {
        let expected = [
            "true a && b && !(c < d + 1)",
            "false a && b && !(c < d + 1)",
            "operand_true a",
            "operand_true b",
            "operand_true !(c < d + 1)",
            "boundary c < d + 1",
            "drop_one d + 1",
            "skip_call g()",
        ];
        assert_eq!(mutants_in("if a && b && !(c < d + 1) { g(); }"), expected);
    }

    #[test]
    fn only_fields_and_unused_calls_are_skipped() {
        assert_eq!(
            mutants_in("a = 2; s.a = g(); s.b -= 2; b += 2; s.h(); g()"),
            [
                "skip_assign s.a = g()",
                "skip_assign s.b -= 2",
                "skip_call s.h()"
            ]
        );
    }

    #[test]
    fn let_is_never_forced() {
        assert_eq!(
            mutants_in("if let Some(a) = b && a { return }"),
            ["operand_true a"]
        );
    }

    #[test]
    fn constants_tests_and_logs_get_no_mutants() {
        for body in [
            "const A: bool = match B { _ if B < 2 => true };",
            "static A: u8 = B + 1;",
            "const fn g() -> u8 { B + 1 }",
            "let a: [u8; B + 1] = [0; B + 1];",
            "g::<{ B + 1 }>()",
            "const { B + 1 }",
            "#[cfg(test)] mod tests { fn g() { h(); } }",
            "#[tokio::test] async fn g() { h(); }",
            "impl Debug for A { fn fmt() { h(); } }",
            "if a < b { log::warn!(\"late\"); }",
        ] {
            assert_eq!(mutants_in(body), [""; 0], "{body}");
        }

        let body = "#[cfg(not(test))] fn g() { h(); }";
        assert_eq!(mutants_in(body), ["skip_call h()"]);
    }

    #[test]
    fn edits_keep_the_lines_and_all_other_text() {
        let text = "\u{feff}#!/bin/run\nfn f() { // ä\n  g(a\n  + 1);\n}\n";
        let rewrite = |disabled| apply(text, find(text, 7).unwrap().1, disabled);

        assert_eq!(rewrite(&[7, 8]), text);
        assert_eq!(
            rewrite(&[8]),
            "\u{feff}#!/bin/run\nfn f() { // ä\n  \
             if !crate::modelfuzz_mutants::applies(7, true) { g(a\n  + 1); };\n}\n"
        );
    }
}
