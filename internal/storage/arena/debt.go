package arena

// The debt of an Arena is the pages by which it exceeds its limit, and which do not count against it
// yet. It lets a Table that logs its evictions return to the limit gradually.

// AllowDebt makes the present excess a debt, also after each change of the limit, or ends that.
func (a *Arena) AllowDebt(allowed bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.lends = allowed
	a.renewDebtLocked()
}

func (a *Arena) renewDebtLocked() {
	a.suspended = false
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

// InDebt reports whether there is a debt.
func (a *Arena) InDebt() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.debt > 0
}

// SuspendDebt ends a debt that eviction cannot repay, because it would raise the limit for good.
func (a *Arena) SuspendDebt() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.suspended = a.suspended || a.debt > 0
	a.setDebtLocked(0)
}

// ResumeDebt makes what is left of a suspended debt a debt again, so that no request evicts it at once.
func (a *Arena) ResumeDebt() {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.suspended {
		a.renewDebtLocked()
	}
}

// Repay lowers the debt by n pages that were freed, or to 0.
func (a *Arena) Repay(n int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.setDebtLocked(max(0, a.debt-n))
}

// RepayFree repays with all pages that are free, so that new items cannot take them.
func (a *Arena) RepayFree() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.setDebtLocked(min(a.debt, max(0, a.overdraftLocked())))
}
