package live

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"weensydb/internal/lab/course"
)

// TestLessonLinks makes the requests of every lesson's page, and of the scenarios that it links to.
func TestLessonLinks(t *testing.T) {
	h := handler()
	get := func(path, want string) {
		got := httptest.NewRecorder()
		h.ServeHTTP(got, httptest.NewRequest(http.MethodGet, "http://127.0.0.1:1"+path, nil))
		if got.Code != http.StatusOK || !strings.Contains(got.Body.String(), want) {
			t.Errorf("%s: %d %.200q, want %q", path, got.Code, got.Body, want)
		}
	}
	for _, l := range course.Lessons() {
		get("/source?lesson="+l.ID, "func ")
		if l.Scenario != "" {
			get("/run?scenario="+l.Scenario, `"kind":"`+l.Start)
		}
		for _, name := range l.Related {
			get("/run?scenario="+name, name)
		}
	}
}
