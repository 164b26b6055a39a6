// Package opentracing forwards to Pulumi's fork, like its parent package.
package opentracing

import fork "github.com/pulumi/appdash/opentracing"

var NewTracer = fork.NewTracer
