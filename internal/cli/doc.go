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
// This is the top layer, and may import all others. Package serve turns flags, variables and the configuration file
// into the settings of a node. Package remote connects the client commands to a server. Only package cli/lab imports
// the laboratory.
package cli
