// Logbook runs brokers, and produces to, consumes from and administers topics. See logbook --help.
//
// A command line enters at main.go, which loads the environment and the profile, runs a command of
// the tree in root.go, and hands the result to outcome.go. Each command is in the file of its name,
// and its larger subcommands and parts have that prefix: topic.go, topic_trim.go. They share:
//
//	rules.go                               what each command declares about itself to the rest
//	args.go, flag_*.go                     arguments; the values of flags, and their conflicts
//	global_flags.go                        the flags that every command has
//	environment.go, profile.go             LOGBOOK_* variables, and files of them
//	broker_address.go, connect.go          what --broker names, and how to connect to it
//	log_client.go                          one interface to Logbook, Kafka and a directory
//	print.go, output.go, progress_bar.go   tables and JSON, standard output, progress
//	exit_code.go, interrupt.go             the exit code and hint of an error; signals
//	suggest*.go, printed_command.go        "did you mean", and commands for the user to run next
//
// This package keeps flags, help and printing. Logic belongs in a package named for its job, such
// as mirror for copy, or internal/clients/bench for bench. The command must not link the lessons,
// lab/stage or the playground.
//
// The tests in manual_*_test.go and runbook_*_test.go run what the manual and the help show, and
// harness_*_test.go has the helpers that start the command and its brokers.
package main
