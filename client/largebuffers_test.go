package client_test

import (
	"bytes"
	"fmt"
	"sync"
	"testing"
)

func TestLargeValuesShareNoMemory(t *testing.T) {
	t.Parallel()
	cl, ctx := openClient(t, openServer(t).MemcacheAddr()), t.Context()
	var callers sync.WaitGroup
	for caller := range 4 {
		callers.Go(func() {
			key := fmt.Sprint("key", caller)
			var sent, received [][]byte
			for i, size := range []int{100_000, 1, 300_000, 64 << 10, 100_000, 128 << 10, 300_000} {
				value := bytes.Repeat([]byte{byte(16*caller + i)}, size)
				setErr := cl.Set(ctx, key, value)
				item, getErr := cl.Get(ctx, key)
				if setErr != nil || getErr != nil {
					t.Errorf("%d bytes: Set returns %v, and Get %v", size, setErr, getErr)
				}
				sent, received = append(sent, value), append(received, item.Value)
			}
			for i := range sent {
				if !bytes.Equal(sent[i], received[i]) {
					t.Errorf("value %d of %s has changed", i, key)
				}
			}
		})
	}
	callers.Wait()
}
