----------------------------- MODULE SequencesExt -----------------------------
\* Operators on sequences.
EXTENDS Sequences, Naturals, FiniteSets, FiniteSetsExt, Folds, Functions, Bags, TLC

\* The set of elements. Built in.
ToSet(s) == {s[i] : i \in DOMAIN s}

\* The bag of elements.
ToBag(s) == [x \in Range(s) |-> Quantify(DOMAIN s, LAMBDA i : s[i] = x)]

\* The elements of a set in ascending order, as in TLC. Built in.
SetToSeq(S) == CHOOSE s \in [1..Cardinality(S) -> S] : IsInjective(s)

\* All sequences that contain each element of S exactly once. Built in.
SetToSeqs(S) == {s \in [1..Cardinality(S) -> S] : IsInjective(s)}

\* The elements of a set, sorted by `op`.
SetToSortSeq(S, op(_, _)) == SortSeq(SetToSeq(S), op)

\* All sequences without duplicates whose elements are in S.
SetToAllKPermutations(S) == UNION {SetToSeqs(T) : T \in SUBSET S}

\* All sequences with n elements, and with at most n elements.
TupleOf(set, n) == [1..n -> set]
SeqOf(set, n) == UNION {[1..length -> set] : length \in 0..n}
BoundedSeq(S, n) == SeqOf(S, n)

\* Check whether e is an element of s. Built in.
Contains(s, e) == e \in ToSet(s)

\* Check whether op(s[i], s[j]) is true for all i < j.
IsSorted(s, op(_, _)) == \A j \in 1..Len(s) : \A i \in 1..(j - 1) : op(s[i], s[j])

\* Reverse the order of the elements. Built in.
Reverse(s) == [i \in 1..Len(s) |-> s[1 + Len(s) - i]]

\* Remove all elements that equal e. Replace all elements that equal `old`.
Remove(s, e) == SelectSeq(s, LAMBDA x : x # e)
ReplaceAll(s, old, new) == [i \in 1..Len(s) |-> IF s[i] # old THEN s[i] ELSE new]

\* The first and the last index whose element passes a test, or 0. The second form of each searches a part of the
\* sequence and returns an index within this part.
SelectInSeq(seq, Test(_)) ==
    LET hits == {i \in 1..Len(seq) : Test(seq[i])}
    IN IF hits = {} THEN 0 ELSE Min(hits)
SelectLastInSeq(seq, Test(_)) ==
    LET hits == {i \in 1..Len(seq) : Test(seq[i])}
    IN IF hits = {} THEN 0 ELSE Max(hits)
SelectInSubSeq(seq, from, to, Test(_)) == SelectInSeq(SubSeq(seq, from, to), Test)
SelectLastInSubSeq(seq, from, to, Test(_)) == SelectLastInSeq(SubSeq(seq, from, to), Test)

\* Insert e at index i. Replace the element at i. Remove the element at i.
InsertAt(s, i, e) == Append(SubSeq(s, 1, i - 1), e) \o SubSeq(s, i, Len(s))
ReplaceAt(s, i, e) == [s EXCEPT ![i] = e]
RemoveAt(s, i) == SubSeq(s, 1, i - 1) \o SubSeq(s, i + 1, Len(s))

\* Remove the first element that passes a test, or that equals e.
RemoveFirstMatch(s, Test(_)) ==
    LET at == SelectInSeq(s, Test)
    IN IF at = 0 THEN s ELSE RemoveAt(s, at)
RemoveFirst(s, e) == RemoveFirstMatch(s, LAMBDA x : x = e)

\* Add an element at the front, and at the end.
Cons(elt, seq) == <<elt>> \o seq
Snoc(elt, seq) == Append(seq, elt)

\* All elements but the last, and the last element. Built in.
Front(s) == SubSeq(s, 1, Len(s) - 1)
Last(s) == s[Len(s)]

\* Check whether t begins or ends with s. IsPrefix is built in.
IsPrefix(s, t) == Len(s) <= Len(t) /\ \A i \in 1..Len(s) : s[i] = t[i]
IsStrictPrefix(s, t) == s # t /\ IsPrefix(s, t)
IsSuffix(s, t) == IsPrefix(Reverse(s), Reverse(t))
IsStrictSuffix(s, t) == s # t /\ IsSuffix(s, t)

\* All prefixes and all suffixes, including <<>> and s.
Prefixes(s) == {SubSeq(s, 1, length) : length \in 0..Len(s)}
Suffixes(s) == {SubSeq(s, from, Len(s)) : from \in 1..(Len(s) + 1)}

\* The common prefixes of all sequences in S, and the longest of them.
CommonPrefixes(S) == {p \in UNION {Prefixes(s) : s \in S} : \A s \in S : IsPrefix(p, s)}
LongestCommonPrefix(S) ==
    LET common == CommonPrefixes(S)
        most == Max({Len(p) : p \in common})
    IN CHOOSE p \in common : Len(p) = most

\* The remainder of a / b as an index in 1..b.
SeqMod(a, b) == 1 + ((a - 1) % b)

\* Combine all elements. FoldSeq works like FoldFunction, FoldLeft uses op(result so far, element), and FoldRight uses
\* op(element, result so far). The last two operators combine the indices instead of the elements. All are built in.
FoldSeq(op(_, _), base, seq) == FoldFunction(op, base, seq)
FoldLeft(op(_, _), base, seq) ==
    MapThenFoldSet(LAMBDA x, y : op(y, x), base, LAMBDA i : seq[i], LAMBDA T : Max(T), DOMAIN seq)
FoldRight(op(_, _), seq, base) ==
    MapThenFoldSet(op, base, LAMBDA i : seq[i], LAMBDA T : Min(T), DOMAIN seq)
FoldLeftDomain(op(_, _), base, seq) == FoldLeft(op, base, [i \in DOMAIN seq |-> i])
FoldRightDomain(op(_, _), seq, base) == FoldRight(op, [i \in DOMAIN seq |-> i], base)

\* Concatenate a sequence of sequences. Built in.
FlattenSeq(seqs) == FoldLeft(LAMBDA joined, s : joined \o s, <<>>, seqs)

\* The pairs of elements with the same index. The length is that of the shorter sequence.
Zip(s, t) == [i \in 1..Min({Len(s), Len(t)}) |-> <<s[i], t[i]>>]

\* Alternate between the elements of two sequences of the same length. Each element becomes a sequence of length 1.
Interleave(s, t) ==
    CASE Len(s) # Len(t) -> Assert(FALSE, "Interleave: the sequences must have the same length")
      [] Len(s) = 0 /\ Len(t) = 0 -> <<<<>>, <<>>>>
      [] OTHER -> [i \in 1..(2 * Len(s)) |-> IF i % 2 = 1 THEN <<s[(i + 1) \div 2]>> ELSE <<t[i \div 2]>>]

\* All contiguous subsequences, and all subsequences. The second is built in.
SubSeqs(s) == {SubSeq(s, from, to) : from \in 1..(Len(s) + 1), to \in 0..Len(s)}
AllSubSeqs(s) ==
    {LET indices == SetToSeq(D) IN [i \in 1..Len(indices) |-> s[indices[i]]] : D \in SUBSET (1..Len(s))}

\* The index of the first occurrence of s in t.
IndexFirstSubSeq(s, t) ==
    LET last == 1 + Len(t) - Len(s)
    IN CHOOSE i \in 1..last :
        /\ SubSeq(t, i, i + Len(s) - 1) = s
        /\ \A j \in 1..(i - 1) : SubSeq(t, j, j + Len(s) - 1) # s

\* Replace s by r in t: the occurrence at index i, the first one, or all. The last two are built in.
ReplaceSubSeqAt(i, r, s, t) == SubSeq(t, 1, i - 1) \o r \o SubSeq(t, i + Len(s), Len(t))
ReplaceFirstSubSeq(r, s, t) ==
    IF s \in SubSeqs(t) THEN ReplaceSubSeqAt(IndexFirstSubSeq(s, t), r, s, t) ELSE t
ReplaceAllSubSeqs(r, s, t) ==
    LET RECURSIVE After(_)
        After(u) ==
            IF s \notin SubSeqs(u) THEN u
            ELSE LET i == IndexFirstSubSeq(s, u)
                 IN SubSeq(u, 1, i - 1) \o r \o After(SubSeq(u, i + Len(s), Len(u)))
    IN IF s = t THEN r
       ELSE IF Len(s) = 0 THEN FlattenSeq([i \in 1..Len(t) |-> Append(r, t[i])])
       ELSE After(t)
==============================================================================
