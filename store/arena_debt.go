package store

// The debt of an Arena is the pages by which it exceeds its limit, and which do not count against it
// yet. It lets a Table that logs its evictions return to the limit gradually.

// allowDebt makes the present excess a debt, also after each change of the limit, or ends that.
func (a *Arena) allowDebt(allowed bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.lends = allowed
	a.renewDebtLocked()
}

func (a *Arena) renewDebtLocked() {
	debt := 0
	if a.lends {
		debt = max(0, a.overdraftLocked())
	}
	a.setDebtLocked(debt)
}

// overdraftLocked returns by how many pages the use exceeds what items may take. It may be negative.
func (a *Arena) overdraftLocked() int { return a.used + a.held + a.debt - (a.limit - a.reserve) }

func (a *Arena) setDebtLocked(debt int) {
	a.held += a.debt - debt
	a.debt = debt
}

// repay lowers the debt to n pages below the overdraft, and reports whether there was one. It has no
// further effect until pages are freed.
func (a *Arena) repay(n int) (inDebt bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	inDebt = a.debt > 0
	a.setDebtLocked(min(a.debt, max(0, a.overdraftLocked()-n)))
	return inDebt
}
