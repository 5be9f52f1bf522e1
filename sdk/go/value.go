package modelfuzz

import (
	"bytes"
	"encoding/binary"
	"reflect"
)

// Value is an encoded TLA+ value. See [Encode].
type Value []byte

// ID identifies a node in an event. Nodes are numbered from 0, and the spec calls node 0 n1.
type ID int

// Constant names a constant or model value in the spec, such as Nil.
type Constant string

// Seq is a TLA+ sequence.
type Seq []any

// Set is a TLA+ set.
type Set []any

// Record is a TLA+ record, written as alternating field names and values. For example,
// Record{"term", 2} is [term |-> 2].
type Record []any

// The first byte of an encoded value.
const (
	tagFalse = iota
	tagTrue
	tagInteger
	tagNode
	tagConstant
	tagString
	tagSeq
	tagSet
	tagRecord
)

// scratch is the encoding buffer. It is reused because events are frequent.
var scratch = make([]byte, 0, 4096)

// Encode encodes a bool, an integer, a string, an [ID], a [Constant], a [Seq], a [Set], a [Record]
// or a previously encoded [Value]. A nil value becomes the constant Nil. Encode panics if the value
// has any other type.
func Encode(value any) Value {
	scratch = appendValue(scratch[:0], value)
	return bytes.Clone(scratch)
}

func appendValue(out []byte, value any) []byte {
	switch v := value.(type) {
	case nil:
		return appendText(append(out, tagConstant), "Nil")
	case Value:
		return append(out, v...)
	case bool:
		if v {
			return append(out, tagTrue)
		}
		return append(out, tagFalse)
	case int:
		return binary.AppendVarint(append(out, tagInteger), int64(v))
	case int64:
		return binary.AppendVarint(append(out, tagInteger), v)
	case uint64:
		return binary.AppendVarint(append(out, tagInteger), int64(v))
	case ID:
		return append(out, tagNode, byte(v))
	case string:
		return appendText(append(out, tagString), v)
	case Constant:
		return appendText(append(out, tagConstant), string(v))
	case Seq:
		return appendItems(append(out, tagSeq), v)
	case Set:
		return appendItems(append(out, tagSet), v)
	case Record:
		return appendFields(append(out, tagRecord), v)
	}
	panic("modelfuzz: invalid value of type " + typeOf(value) + " in an event")
}

// typeOf returns a value's type name. Using package fmt here would make every event's values escape
// to the heap.
func typeOf(value any) string {
	if value == nil {
		return "nil"
	}
	return reflect.TypeOf(value).String()
}

func appendText(out []byte, text string) []byte {
	return append(binary.AppendUvarint(out, uint64(len(text))), text...)
}

func appendItems(out []byte, items []any) []byte {
	out = binary.AppendUvarint(out, uint64(len(items)))
	for _, item := range items {
		out = appendValue(out, item)
	}
	return out
}

func appendFields(out []byte, fields []any) []byte {
	if len(fields)%2 != 0 {
		panic("modelfuzz: the last field has no value")
	}

	out = binary.AppendUvarint(out, uint64(len(fields)/2))
	for i := 0; i < len(fields); i += 2 {
		name, ok := fields[i].(string)
		if !ok {
			panic("modelfuzz: invalid name of a field: expected a string, not a value of type " +
				typeOf(fields[i]))
		}
		out = appendValue(appendText(out, name), fields[i+1])
	}
	return out
}
