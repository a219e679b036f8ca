package threads

const passwordsIntact = "the password file is not written"

// fileSystem has two files, and a path that the user can link to either.
type fileSystem struct {
	path  Var // an index in files
	files [2]file
}

type file struct{ userMayWrite, writes Var }

// lookup resolves the path, as every system call that takes a file name does.
func (fs fileSystem) lookup(t *Thread) file { return fs.files[t.Load(fs.path)] }

// checkThenOpen resolves the path twice, and may get two different files.
func checkThenOpen(t *Thread, fs fileSystem) {
	if t.Load(fs.lookup(t).userMayWrite) == 1 { // access(path): the time of check
		f := fs.lookup(t)  // open(path): the time of use
		t.Add(f.writes, 1) // write(fd)
	}
}

// openThenCheck resolves the path once. A descriptor keeps referring to the same file.
func openThenCheck(t *Thread, fs fileSystem) {
	f := fs.lookup(t)                // open(path)
	if t.Load(f.userMayWrite) == 1 { // fstat(fd)
		t.Add(f.writes, 1) // write(fd)
	}
}

// privilegedWriter has threads write to a path for a user. The last thread is that user, who
// switches the path between the password file and a file of their own.
func privilegedWriter(write func(*Thread, fileSystem)) func(Size) *Program {
	return func(s Size) *Program {
		p := new(Program)
		own := file{p.newVar("user may write notes", 1), p.newVar("writes to notes", 0)}
		passwords := file{p.newVar("user may write passwd", 0), p.newVar("writes to passwd", 0)}
		fs := fileSystem{p.newVar("path leads to passwd", 0), [2]file{own, passwords}}
		p.spawn(s.Threads-1, s.Times, func(t *Thread) { write(t, fs) })
		p.spawn(1, s.Times, func(t *Thread) { t.Store(fs.path, 1-t.Iteration%2) })
		p.expect(passwordsIntact, "writes to passwd", 0, passwords.writes)
		return p
	}
}
