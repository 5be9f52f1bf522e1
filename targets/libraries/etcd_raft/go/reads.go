package main

// leadership is a leader, by raft ID, and its term.
type leadership struct{ leader, term uint64 }

// asked is a client read and its context.
type asked struct {
	read, context uint64
	done          bool
}

// readBook holds each leader's reads, in order. If heartbeats contain the number of the read,
// starting at 1, the spec uses this number. Otherwise, it uses the context.
type readBook map[leadership][]asked

func (b readBook) add(leader, term uint64, read asked) {
	key := leadership{leader, term}
	b[key] = append(b[key], read)
}

// of returns the read in a heartbeat or its answer, or 0 if there is none.
func (b readBook) of(leader uint64, m *message) uint64 {
	position := number(m.GetContext())
	if !countsReads {
		return position
	}

	all := b[leadership{leader, m.GetTerm()}]
	if position == 0 || position > uint64(len(all)) {
		return 0
	}
	return all[position-1].read
}

// answer returns the oldest unanswered read with a context, and marks it as answered. It returns 0
// if there is none.
func (b readBook) answer(leader, term, context uint64) uint64 {
	if !countsReads {
		return context
	}

	all := b[leadership{leader, term}]
	for i := range all {
		if !all[i].done && all[i].context == context {
			all[i].done = true
			return all[i].read
		}
	}
	return 0
}

// firstRead is the number of the first read call.
const firstRead = 1001

// retried decides whether a read repeats an earlier read, as in specs/raft/src/parts.rs. It returns
// the number of the first attempt, which is the context of both attempts.
func retried(call uint64) (context uint64, again bool) {
	switch {
	case call == firstRead+2:
		return firstRead, true
	case call > firstRead && (call-firstRead)%2 == 0:
		return call - 3, true
	}
	return call, false
}
