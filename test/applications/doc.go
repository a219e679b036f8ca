// Package applications tests what the users of real web applications see while their sessions' database restarts
// or fails. It also runs the recipes of docs/migration.md. The tests need Linux and the build tag integration.
package applications
