// Package luser forwards to the standard library, as later Pulumi releases do. Not every module proxy has
// the original.
package luser

import "os/user"

var Current = user.Current
