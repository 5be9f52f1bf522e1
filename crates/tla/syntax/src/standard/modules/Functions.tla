------------------------------ MODULE Functions ------------------------------
\* Operators on functions.
EXTENDS Integers, Folds

\* The set of values of f. Built in.
Range(f) == {f[x] : x \in DOMAIN f}

\* Restrict f to the elements of S.
Restrict(f, S) == [x \in S |-> f[x]]

\* Restrict f to the arguments that pass a test.
RestrictDomain(f, Test(_)) == [x \in {y \in DOMAIN f : Test(y)} |-> f[x]]

\* Restrict f to the arguments whose values pass a test.
RestrictValues(f, Test(_)) == [x \in {y \in DOMAIN f : Test(f[y])} |-> f[x]]

\* Check whether `narrow` is a restriction of `wide`.
IsRestriction(narrow, wide) == \A x \in DOMAIN narrow : x \in DOMAIN wide /\ narrow[x] = wide[x]

\* Combine two functions argument by argument.
Pointwise(f, g, T(_, _)) == [x \in DOMAIN f |-> T(f[x], g[x])]

\* For each t in T, an argument in S with f[x] = t, or any element of S if there is none.
Inverse(f, S, T) ==
    LET values == Range(f)
    IN [t \in T |-> CHOOSE s \in S : t \in values => f[s] = t]

\* The inverse of an injective function.
AntiFunction(f) == Inverse(f, DOMAIN f, Range(f))

\* Check whether all values of f are different. Built in.
IsInjective(f) == \A x, y \in DOMAIN f : x # y => f[x] # f[y]

\* All injective, surjective and bijective functions from S to T.
Injection(S, T) == {f \in [S -> T] : IsInjective(f)}
Surjection(S, T) == {f \in [S -> T] : T \subseteq Range(f)}
Bijection(S, T) == {f \in Injection(S, T) : T \subseteq Range(f)}

ExistsInjection(S, T) == \E f \in [S -> T] : f \in Injection(S, T)
ExistsSurjection(S, T) == \E f \in [S -> T] : f \in Surjection(S, T)
ExistsBijection(S, T) == \E f \in [S -> T] : f \in Bijection(S, T)

\* Combine f[x] for each x in `indices` in ascending order: op(f[x], result so far), starting with `base`. Built in.
FoldFunctionOnSet(op(_, _), base, fun, indices) ==
    MapThenFoldSet(op, base, LAMBDA x : fun[x], LAMBDA T : CHOOSE x \in T : TRUE, indices)

\* The same for all arguments of f. Built in.
FoldFunction(op(_, _), base, fun) == FoldFunctionOnSet(op, base, fun, DOMAIN fun)

\* The sum of the values of f.
SumFunctionOnSet(fun, indices) == FoldFunctionOnSet(LAMBDA x, y : x + y, 0, fun, indices)
SumFunction(fun) == FoldFunction(LAMBDA x, y : x + y, 0, fun)
==============================================================================
