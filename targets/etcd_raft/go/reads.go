package main

// leadership is a leader, by raft's number, and its term.
type leadership struct{ leader, term uint64 }

// asked is a read of a client and its context.
type asked struct {
	read, context uint64
	done          bool
}

// readBook contains the reads of each leader, in order. If heartbeats contain the number of the
// read, starting at 1, the spec uses this number. Otherwise, it uses the context.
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

// retried returns the context of a read, for clients that repeat each read after one other read,
// and whether this is the second attempt.
func retried(read uint64) (context uint64, again bool) {
	switch {
	case read <= 1:
		return read, false
	case read%2 == 0:
		return read/2 + 1, false
	}
	return read / 2, true
}
