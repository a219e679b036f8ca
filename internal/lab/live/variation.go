package live

import (
	"net/http"

	"weensydb/internal/lab/course"
)

func (p Program) writeLesson(w http.ResponseWriter, req *http.Request) {
	lesson := course.FindLesson(req.URL.Query().Get("id"))
	if lesson == nil {
		http.Error(w, "unknown lesson", http.StatusNotFound)
		return
	}
	result, err := p.perform(req.Context(), lesson)
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	writeJSON(w, result)
}
