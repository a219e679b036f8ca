// Package cli is the weensydb program: the root of the grammar, dispatch and shell
// completion. Each group of commands is a subpackage.
//
// A command is a struct that kong fills from the command line (fields and tags are
// its flags and arguments) and a Run method that takes a *session.Session. To add
// one, add a field to program. The same structs drive the help, the prompt and
// completion.
//
// # Layer
//
// This is the top layer, and may import all others. Package serve declares the flags of a node (serve.go), and turns
// them into its settings (config.go). Package remote connects the client commands to a server. Only package cli/lab
// and shell completion import the laboratory.
package cli
