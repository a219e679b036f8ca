package simulated

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"
)

func readSource(t *testing.T, path string) string {
	source, err := os.ReadFile(path)
	must(t, err)
	return string(source)
}

// writeOverlay returns a file for the go command's -overlay flag. sources maps absolute paths to their new contents.
func writeOverlay(t *testing.T, sources map[string]string) (file string) {
	dir := t.TempDir()
	replace := map[string]string{}
	for path, source := range sources {
		replace[path] = filepath.Join(dir, filepath.Base(filepath.Dir(path))+"-"+filepath.Base(path))
		must(t, os.WriteFile(replace[path], []byte(source), 0o600))
	}
	overlay, err := json.Marshal(map[string]map[string]string{"Replace": replace})
	must(t, err)
	file = filepath.Join(dir, "overlay.json")
	must(t, os.WriteFile(file, overlay, 0o600))
	return file
}
