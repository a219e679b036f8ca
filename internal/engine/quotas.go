package engine

import (
	"weensydb/internal/core/quota"
	"weensydb/internal/core/storehook"
)

// FollowQuotas applies every reload of Config.Quotas until stop is called. The caller starts it after
// recovery, and stops it before the Table is saved or freed, because a reload may read every item.
func (e *Engine) FollowQuotas() (stop func()) { return e.quotas.Follow(e.setQuotas) }

func (e *Engine) setQuotas(quotas []quota.Quota) { storehook.SetQuotas(e.table, quotas) }

// Quotas returns the usage of each quota, sorted by prefix.
func (e *Engine) Quotas() []quota.Usage { return storehook.Quotas(e.table) }
