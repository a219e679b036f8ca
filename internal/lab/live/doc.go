// Package live serves the laboratory as two web pages: the course, and one in which clicks inject faults.
//
// A run is a function of a scenario, a seed and a fault script, so the server keeps no state.
// The page sends those three and a click. The server replays the run to find out which faults
// had begun at the selected event, keeps them, adds the fault that the click stands for, and
// replays again. The events up to the selected one are the same in both runs.
//
//	GET /           the page for a run, if the query names one, and otherwise the course
//	GET /chapters   the lessons, as JSON
//	GET /lesson     the run of a lesson or of a variation of it, with its steps and its source code, as JSON
//	GET /source     that source code alone; the page does not use this route
//	GET /terms      a search of the glossary, as JSON
//	GET /scenarios  the protocols and their scenarios, as JSON
//	GET /run        a summary on one line, then the trace as NDJSON
//	GET /view       the same with readable labels, for the pages
//	GET /export     the run as a self-contained HTML file
//
// run.go replays within limits, click.go turns a click into a script, and summary.go describes
// the result. The files in page/ add the controls to the page of package viewer, and those in
// course/ add the lessons of package course. lesson.go runs a lesson, variation.go runs it with other
// faults, narrate.go writes the steps of that run, and verdict.go its result. export.go writes the course as a
// static site, with the variations of record.go. The browser keeps the student's progress.
package live
