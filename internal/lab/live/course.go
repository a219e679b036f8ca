package live

import (
	"encoding/json"
	"net/http"

	"weensydb/internal/lab/course"
	"weensydb/internal/protocols/viewer"
)

// coursePage returns the page of the course: for the server, or for a static site.
func coursePage(static bool) viewer.Page {
	data := "course/served.js"
	if static {
		data = "course/static.js"
	}
	return viewer.Page{
		Title:   "WeensyDB laboratory",
		Heading: viewer.Concat(files, "course/heading.html"),
		Panel:   viewer.Concat(files, "course/panel.html"),
		Style: viewer.Concat(files, "course/course.css", "course/lesson.css", "course/picture.css",
			"course/figures.css", "course/variation.css", "course/phone.css"),
		Code: viewer.Concat(files, "page/get.js", "page/doubleclick.js", data, "course/progress.js", "course/source.js",
			"course/arrows.js", "course/cards.js", "course/grid.js", "course/picture.js", "course/threads.js",
			"course/figures.js", "course/bus.js", "course/layers.js", "course/replicas.js", "course/table.js",
			"course/segments.js", "course/timelines.js", "course/violation.js",
			"course/leases.js", "course/variation.js", "course/lesson.js", "course/course.js"),
		Static: static,
	}
}

func writeChapters(w http.ResponseWriter, _ *http.Request) { writeJSON(w, course.Chapters()) }

func writeTerms(w http.ResponseWriter, req *http.Request) {
	writeJSON(w, course.Search(req.URL.Query().Get("q")))
}

func writeSource(w http.ResponseWriter, req *http.Request) {
	lesson := course.FindLesson(req.URL.Query().Get("lesson"))
	if lesson == nil {
		http.Error(w, "unknown lesson", http.StatusNotFound)
		return
	}
	excerpts, err := lesson.Excerpts()
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	writeJSON(w, excerpts)
}

func writeJSON(w http.ResponseWriter, value any) {
	w.Header().Set("Content-Type", "application/json")
	json.NewEncoder(w).Encode(value)
}
