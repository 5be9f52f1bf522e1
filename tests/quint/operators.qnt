// Stores the results of operators in variables, so that a trace of `quint run` has the expected values.
module counter {
  const STEP: int
  var count: int

  action init = count' = 0
  action add = count' = count + STEP
}

module operators {
  import counter(STEP = 1) as Slow
  import counter(STEP = 10) as Fast

  type Message = Append(int) | Named(str) | Empty

  var numbers: List[int]
  var flags: List[bool]
  var lists: List[List[int]]
  var sets: List[Set[int]]
  var maps: List[int -> int]
  var other: { STATE: str, messages: Set[Message], pairs: Set[(int, bool)] }

  pure val S = Set(1, 2, 3)
  pure val L = [5, 6, 7]
  pure val M = Map(1 -> 2, 4 -> 5, 1 -> 3)

  pure def twice(f, x) = f(f(x))
  pure def double(S) = S * 2
  pure def weight(m) = match m { | Append(n) => n | Empty => 0 | _ => -1 }

  action compute(n) = all {
    numbers' = [
      n / 2, n / -2, n % 3, n % -3, -n, n ^ 2, n - 1 - 1,
      L[0], L.head(), L.length(), M.get(1), (n, 9)._2, Set(n).getOnlyElement(),
      S.fold(n, (a, b) => a + b), L.foldl(n, (a, b) => a * 10 - b),
      S.powerset().size(), S.setOfMaps(Bool).size(), S.allListsUpTo(2).size(),
      twice(double, n), twice(n => { val L = n + 1  L * L }, n),
      weight(Append(n)), weight(Empty), weight(Named("a")),
    ],
    flags' = [
      n < 2, n <= 2, n > 2, n >= 2, n != 2, not(n == 2), n > 0 iff n > 2, n > 0 implies n > 2,
      n.in(S), Nat.contains(n), Set(n).subseteq(S), S.exists(x => x > n), S.forall(x => x > n),
      Append(n) == Empty, Set(Named("a"), Empty).contains(Append(n)), M == Map(),
    ],
    lists' = [
      L.tail(), L.append(n), L.concat([n]), L.replaceAt(0, n), L.slice(1, 2), L.slice(3, 3),
      range(n, n + 2), range(n, n), L.select(x => x > n),
    ],
    sets' = [
      S.union(Set(n)), S.intersect(Set(n)), S.exclude(Set(n)), S.map(double), S.filter(x => x > n),
      Set(S, Set(n)).flatten(), n.to(2), L.indices(), M.keys(), tuples(S, S).map(((a, b)) => a - 2 * b),
    ],
    maps' = [Map(), M.set(4, n), M.put(n, 0), M.setBy(1, double), S.mapBy(_ => n), Set((n, 1)).setToMap()],
    other' = {
      ...{ STATE: "", messages: Set(Append(n), Named("a"), Empty), pairs: tuples(S, Bool) },
      STATE: "é \ *)",
    },
  }

  action init = all { Slow::init, Fast::init, compute(-7) }

  action step = {
    nondet n = oneOf(Set(-5, 2, 7))
    if (Slow::count == 4) init else all {
      // The second operand would be an error.
      numbers.length() > 0 or numbers[100] == 0,
      Slow::add,
      Fast::add,
      compute(n),
    }
  }
}
