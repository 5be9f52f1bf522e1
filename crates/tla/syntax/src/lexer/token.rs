//! TLA+ tokens.

use crate::ast::Quantifier;
use crate::operators::Operator;

#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Token {
    pub kind: TokenKind,
    /// The offset of its first byte.
    pub start: u32,
    /// The offset after its last byte.
    pub end: u32,
    /// Its column, counted from 1. Tabs go to the next multiple of eight, as in junction lists.
    pub column: u32,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum TokenKind {
    Name,
    /// A natural number in any base.
    Number,
    /// A decimal number such as `1.5`.
    Decimal,
    /// A string with its quotes.
    String,
    /// An operator: a symbol, or a word such as `SUBSET`.
    Operator(&'static Operator),
    /// A reserved word.
    Keyword(Keyword),
    /// `\A`, `\E`, `\AA` or `\EE`.
    Quantifier(Quantifier),
    /// The number or name of a proof step: `<1>`, `<1>2.`, `<+>a`.
    Step,
    /// `WF_` or `SF_`.
    Fairness {
        /// Whether it is `SF_`.
        strong: bool,
    },
    /// `(`.
    LeftParen,
    /// `)`.
    RightParen,
    /// `[`.
    LeftBracket,
    /// `]`.
    RightBracket,
    /// `]_`.
    RightBracketSub,
    /// `{`.
    LeftBrace,
    /// `}`.
    RightBrace,
    /// `<<`.
    LeftAngle,
    /// `>>`.
    RightAngle,
    /// `>>_`.
    RightAngleSub,
    /// `,`.
    Comma,
    /// `:`.
    Colon,
    /// `::`.
    ColonColon,
    /// `.`.
    Dot,
    /// `_`.
    Underscore,
    /// `==`.
    Define,
    /// `!`.
    Bang,
    /// `@`.
    At,
    /// `->`.
    Arrow,
    /// `<-`.
    Substitute,
    /// `|->`.
    MapsTo,
    /// Four or more dashes.
    Dashes,
    /// Four or more `=`.
    EndModule,
    /// The end of the module or file.
    End,
    /// An invalid token. The lexer stopped here.
    Bad,
    /// Returned by the parser for tokens that are too far left to belong to the current item of a
    /// junction list.
    Outdented,
}

macro_rules! keywords {
    ($($variant:ident = $($spelling:literal)|+;)*) => {
        /// The reserved words, except those that are operators.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub(crate) enum Keyword { $($variant),* }

        /// Returns the reserved word with this spelling.
        pub(crate) fn keyword(word: &str) -> Option<Keyword> {
            match word { $($($spelling)|+ => Some(Keyword::$variant),)* _ => None }
        }
    };
}

keywords! {
    Action = "ACTION" | "ACTIONS";
    Assume = "ASSUME";
    Assumption = "ASSUMPTION" | "AXIOM";
    By = "BY";
    Case = "CASE";
    Choose = "CHOOSE";
    Constant = "CONSTANT" | "CONSTANTS";
    Def = "DEF" | "DEFS";
    Define = "DEFINE";
    Else = "ELSE";
    Except = "EXCEPT";
    Extends = "EXTENDS";
    Have = "HAVE";
    Hide = "HIDE";
    If = "IF";
    In = "IN";
    Instance = "INSTANCE";
    Lambda = "LAMBDA";
    Let = "LET";
    Local = "LOCAL";
    Module = "MODULE";
    New = "NEW";
    Obvious = "OBVIOUS";
    Omitted = "OMITTED";
    Only = "ONLY";
    Other = "OTHER";
    Pick = "PICK";
    Proof = "PROOF";
    Prove = "PROVE";
    Qed = "QED";
    Recursive = "RECURSIVE";
    State = "STATE";
    Suffices = "SUFFICES";
    Take = "TAKE";
    Temporal = "TEMPORAL" | "TEMPORALS";
    Then = "THEN";
    Theorem = "THEOREM" | "PROPOSITION" | "LEMMA" | "COROLLARY";
    Use = "USE";
    Variable = "VARIABLE" | "VARIABLES";
    With = "WITH";
    Witness = "WITNESS";
}
