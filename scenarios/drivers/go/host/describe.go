//go:build ignore

// launch.sh compiles this file only with a driver that defines describe.
package main

func init() { hostDescribe = describe }
