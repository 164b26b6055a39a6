module sourcegraph.com/sourcegraph/appdash

go 1.27.0

require github.com/pulumi/appdash v0.0.0-20231130102222-75f619a67231
