// Package course holds the lessons and the glossary of the laboratory. Package live shows them.
//
// Each file in chapters/ is a [Chapter], and glossary.txt has the terms. Both are parsed on first
// use. A lesson quotes source code by declaration name (excerpt.go), from files that are embedded
// through package source. Its steps and its picture are in step.go. TestCourse in test/repository
// runs every command and checks every answer; with -update, it writes the files in recordings/.
// TestLectureHall in package trace checks in a browser that every step fits on a projector. Both
// tests need the build tag integration.
package course

import (
	"embed"
	"fmt"
	"io/fs"
	"sync"

	"github.com/BurntSushi/toml"
)

//go:embed chapters recordings
var files embed.FS

// A Chapter is the lessons for one lecture.
type Chapter struct {
	Title   string    `json:"title"`
	Lessons []*Lesson `json:"lessons" toml:"lesson"`
}

// A Lesson asks for a prediction, and then shows a run. The student sees ID, Title and Question
// first, with its Picture, so they must not reveal the answer. In its texts, backquotes mark code.
type Lesson struct {
	ID          string   `json:"id"`
	Title       string   `json:"title"`
	Question    string   `json:"question"`
	Choices     []Choice `json:"choices"`
	Explanation string   `json:"explanation"`

	Scenario string   `json:"scenario,omitempty"` // empty if the lesson shows the output of Command
	Command  string   `json:"command"`            // default: the one that runs Scenario
	Source   []string `json:"-"`                  // each is a path and names, such as "a/b.go T T.Method"
	Related  []string `json:"related,omitempty"`  // scenarios to compare
	Exercise string   `json:"exercise,omitempty"` // a name for the command lab exercise

	Tolerates Tolerance `json:"-"` // of a scenario: the verdict on a variation says if its faults exceed this

	Picture Picture `json:"picture"`
	Steps   []Step  `json:"-" toml:"step"`
	Goal    string  `json:"goal,omitempty"` // of a lesson about threads: what to try as the scheduler

	Number string `json:"number" toml:"-"` // such as "2.3"
}

// A Choice is a prediction.
type Choice struct {
	Text  string `json:"text"`
	Right bool   `json:"right,omitempty"`

	// Shows is what the lesson's command prints if the prediction is true: a [Pattern].
	// If Times is not 0, it occurs exactly that often.
	Shows string `json:"shows"`
	Times int    `json:"-"`
}

// Chapters returns the course. Callers must not modify it.
var Chapters = sync.OnceValue(func() (chapters []Chapter) {
	names, _ := fs.Glob(files, "chapters/*.toml") // the pattern is valid
	for i, name := range names {
		var c Chapter
		if meta, err := toml.DecodeFS(files, name, &c); err != nil || len(meta.Undecoded()) > 0 {
			panic(fmt.Sprintf("%s: error %v, unknown keys %v", name, err, meta.Undecoded())) // it is embedded
		}
		for j, l := range c.Lessons {
			l.Number = fmt.Sprintf("%d.%d", i+1, j+1)
			if l.Command == "" {
				l.Command = "weensydb lab run " + l.Scenario
			}
		}
		chapters = append(chapters, c)
	}
	return chapters
})

// Lessons returns the lessons of all chapters, in order.
func Lessons() (all []*Lesson) {
	for _, c := range Chapters() {
		all = append(all, c.Lessons...)
	}
	return all
}

// FindLesson returns the lesson with an ID, or nil.
func FindLesson(id string) *Lesson {
	for _, l := range Lessons() {
		if l.ID == id {
			return l
		}
	}
	return nil
}
