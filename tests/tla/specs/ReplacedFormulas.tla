---- MODULE ReplacedFormulas ----
\* Replacements also apply to specifications and properties.
EXTENDS Naturals
VARIABLE x
Spec == x = 0 /\ [][x < 1 /\ x' = x + 1]_x
Longer == x = 0 /\ [][x < 5 /\ x' = x + 1]_x
Weak == [](x < 9)
Strong == [](x < 3)
====
