package threads

const passwordsIntact = "the password file is not written"

// fileSystem has two files, and a path that the user can link to either.
type fileSystem struct {
	path  Var // an index in files
	files [2]file
}

// The indexes of the files.
const notes, passwd = 0, 1

type file struct{ userMayWrite, writes Var }

// checkThenOpen resolves the path twice, and may get two
// different files.
func checkThenOpen(t *Thread, fs fileSystem) {
	// check: access(path)
	checked := fs.files[t.Load(fs.path)]
	if t.Load(checked.userMayWrite) == 1 {
		// use: open(path), write(fd)
		opened := fs.files[t.Load(fs.path)]
		t.Add(opened.writes, 1)
	}
}

// openThenCheck resolves the path once. A descriptor keeps
// referring to the same file.
func openThenCheck(t *Thread, fs fileSystem) {
	opened := fs.files[t.Load(fs.path)]   // open(path)
	if t.Load(opened.userMayWrite) == 1 { // fstat(fd)
		t.Add(opened.writes, 1) // write(fd)
	}
}

// relink is the user, who points the path at the password
// file, and the next time back at the notes.
func relink(t *Thread, fs fileSystem) {
	if t.Iteration%2 == 0 {
		// symlink("passwd", path)
		t.Store(fs.path, passwd)
	} else {
		// symlink("notes", path)
		t.Store(fs.path, notes)
	}
}

// privilegedWriter has threads write to a path for a user. The last thread is that user, who
// switches the path between the password file and a file of their own.
func privilegedWriter(write func(*Thread, fileSystem)) func(Size) *Program {
	return func(s Size) *Program {
		p := new(Program)
		own := file{p.newVar("user may write notes", 1), p.newVar("writes to notes", 0)}
		passwords := file{p.newVar("user may write passwd", 0), p.newVar("writes to passwd", 0)}
		fs := fileSystem{p.newVar("path leads to passwd", notes), [2]file{notes: own, passwd: passwords}}
		p.spawn(s.Threads-1, s.Times, func(t *Thread) { write(t, fs) })
		p.spawn(1, s.Times, func(t *Thread) { relink(t, fs) })
		p.expect(passwordsIntact, "writes to passwd", 0, passwords.writes)
		return p
	}
}
