------------------------------ MODULE Variants ------------------------------
\* The tagged unions of the Apalache model checker. A variant is a record with a tag and a value,
\* as in the Informal Trace Format.

\* The content of a variant that needs only its tag.
UNIT == "U_OF_UNIT"

Variant(name, content) == [tag |-> name, value |-> content]

VariantTag(variant) == variant.tag

\* Return the content without checking the tag.
VariantGetUnsafe(name, variant) == variant.value

\* Return the content if the variant has this tag, and `fallback` otherwise.
VariantGetOrElse(name, variant, fallback) == IF variant.tag = name THEN variant.value ELSE fallback

\* Return the contents of all variants with this tag.
VariantFilter(name, variants) ==
    LET matching == {variant \in variants : variant.tag = name}
    IN {variant.value : variant \in matching}
==============================================================================
