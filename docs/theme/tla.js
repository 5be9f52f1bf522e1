// Highlights TLA+ modules and TLC configurations, which highlight.js does not support.
hljs.registerLanguage("tla", () => ({
  keywords: {
    keyword:
      "ASSUME CASE CHOOSE CONSTANT CONSTANTS DOMAIN ELSE ENABLED EXCEPT EXTENDS IF IN INSTANCE " +
      "LAMBDA LET LOCAL MODULE OTHER RECURSIVE SUBSET THEN THEOREM UNCHANGED UNION VARIABLE " +
      "VARIABLES WITH CONSTRAINT INIT INVARIANT INVARIANTS NEXT PROPERTIES PROPERTY " +
      "SPECIFICATION SYMMETRY VIEW",
    literal: "BOOLEAN FALSE STRING TRUE",
  },
  contains: [
    hljs.COMMENT(/\\\*/, /$/),
    hljs.COMMENT(/\(\*/, /\*\)/, { contains: ["self"] }),
    hljs.QUOTE_STRING_MODE,
    hljs.NUMBER_MODE,
    { className: "title", begin: /^\w+(?=(\(.*\))? *==)/ },
    { className: "built_in", begin: /\/\\|\\\/|\\[A-Za-z]+/ },
  ],
}));

// mdBook highlights the page before it loads this script.
for (const block of document.querySelectorAll("code.language-tla")) {
  hljs.highlightBlock(block);
}
