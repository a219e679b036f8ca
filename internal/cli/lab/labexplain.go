package lab

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"weensydb/internal/base/textio"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/session"
	"weensydb/internal/lab"
	"weensydb/internal/lab/course"
)

type labExplainCommand struct {
	Words []string `arg:"" name:"NAME" words:"SCENARIOS" help:"A term such as 2PC or false sharing, a topic such as pbft, or a scenario."`
}

func (c *labExplainCommand) Run(s *session.Session) error {
	text, err := explain(strings.TrimSpace(strings.Join(c.Words, " ")))
	if err != nil {
		return err
	}
	_, err = io.WriteString(s.Stdout, text)
	return err
}

func explain(query string) (string, error) {
	const maxName = 100
	query = textio.Excerpt(query, maxName)
	name := strings.ToLower(query)
	scenario, err := lab.Find(name)
	if err == nil {
		return scenario.Explain(), nil
	}
	var parts []string
	if term := course.Lookup(name); term != nil {
		parts = append(parts, define(term))
	}
	if topic, ok := lab.ExplainTopic(name); ok {
		parts = append(parts, topic)
	}
	if len(parts) > 0 {
		return strings.Join(parts, "\n"), nil
	}
	if like := suggestions(name); len(like) > 0 {
		return "", exit.Misused("unknown term or scenario %q; did you mean %s?", query, strings.Join(like, " or "))
	}
	if strings.Contains(name, "/") {
		return "", exit.Misused("%w", err)
	}
	return "", exit.Misused("unknown term or scenario %q; 'weensydb lab serve' has the glossary, and 'weensydb lab' lists the scenarios", query)
}

// suggestions returns the scenarios with this short name, or else the terms that it may mean.
func suggestions(name string) []string {
	const most = 4
	like := slices.DeleteFunc(lab.Names(), func(n string) bool { return !strings.HasSuffix(n, "/"+name) })
	if len(like) == 0 {
		like = course.Suggest(name)
	}
	return like[:min(len(like), most)]
}

func define(t *course.Term) string {
	const width = 100
	title, lesson := t.Names[0], course.FindLesson(t.Lesson)
	if len(t.Names) > 1 {
		title += " (also covers " + strings.Join(t.Names[1:], ", ") + ")"
	}
	return textio.Wrap("", title, width) + textio.Wrap("  ", t.Definition, width) +
		fmt.Sprintf("\nCommand: %s\nLesson:  %s %s, in 'weensydb lab serve'\n         http://127.0.0.1:%d/?lesson=%s\n",
			t.Command, lesson.Number, lesson.Title, defaultPagePort, lesson.ID)
}
