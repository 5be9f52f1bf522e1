package main

/*
#define MF_TYPES_ONLY
#include "modelfuzz.h"
*/
import "C"

import "unsafe"

// The kinds of records and values in modelfuzz.h.
const (
	recordEvent      = C.MF_EVENT
	recordSend       = C.MF_SEND
	recordSendSynced = C.MF_SEND_SYNCED
	recordWrote      = C.MF_WROTE
	recordSucceeded  = C.MF_SUCCEEDED
	valueBool        = C.MF_BOOL
	valueInt         = C.MF_INT
	valueNode        = C.MF_NODE
	valueConstant    = C.MF_CONSTANT
	valueString      = C.MF_STRING
	valueSeq         = C.MF_SEQ
	valueSet         = C.MF_SET
	valueFields      = C.MF_FIELDS
)

// words is a list of words in C memory, because modelfuzz keeps a pointer to them until its next
// call.
type words struct {
	at     []uint64
	length int
	// root has the same address in C memory, because LeakSanitizer does not search Go's
	// heap.
	root *unsafe.Pointer
}

func (w *words) put(word uint64) {
	if w.length == len(w.at) {
		w.grow()
	}
	w.at[w.length] = word
	w.length++
}

func (w *words) grow() {
	capacity := max(1024, 2*len(w.at))
	grown := C.realloc(unsafe.Pointer(unsafe.SliceData(w.at)), C.size_t(8*capacity))
	w.at, *w.root = unsafe.Slice((*uint64)(grown), capacity), grown
}

func (w *words) free() {
	C.free(unsafe.Pointer(unsafe.SliceData(w.at)))
	*w = words{}
}

// record writes a record about a node. The function body writes everything after its first word.
func (w *words) record(kind uint64, node, to uint8, body func()) {
	begun := w.length
	w.put(kind<<32 | uint64(node)<<48 | uint64(to)<<56)
	body()
	w.at[begun] |= uint64(w.length - begun - 1)
}

func (w *words) event(node uint8, name uint32, fields ...func(*words)) {
	w.record(recordEvent, node, 0, func() {
		w.put(uint64(name))
		for _, field := range fields {
			field(w)
		}
	})
}

// succeed writes the outcome of a call. Without a result, the result is Nil.
func (w *words) succeed(node uint8, call uint64, result func(*words)) {
	w.record(recordSucceeded, node, 0, func() {
		w.put(call)
		if result != nil {
			result(w)
		}
	})
}

type field struct {
	name  uint64
	value func(*words)
}

// fields writes a record.
func (w *words) fields(all []field) {
	w.tag(valueFields, uint64(len(all)))
	for _, field := range all {
		w.put(field.name)
		field.value(w)
	}
}

func (w *words) tag(kind, number uint64) { w.put(kind | number<<8) }

func boolean(truth bool) func(*words) {
	return func(w *words) {
		if truth {
			w.tag(valueBool, 1)
		} else {
			w.tag(valueBool, 0)
		}
	}
}

func integer(number uint64) func(*words) {
	return func(w *words) {
		w.tag(valueInt, 0)
		w.put(number)
	}
}

// nodeOrNil writes a node by raft ID, which starts at 1. The number 0 is Nil.
func nodeOrNil(id uint64) func(*words) {
	return func(w *words) {
		if id == 0 {
			w.tag(valueConstant, nameNil)
		} else {
			w.tag(valueNode, id-1)
		}
	}
}

func text(name uint64) func(*words) { return func(w *words) { w.tag(valueString, name) } }

func constant(name uint64) func(*words) { return func(w *words) { w.tag(valueConstant, name) } }
