// Package main runs etcd's raft library behind modelfuzz.h. It is compiled to a C archive.
package main

func main() {}
