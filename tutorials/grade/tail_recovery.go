package grade

import "logbook/engine/commitlog/logtest"

// TailRecovery grades lesson 03's recovery function with logtest.TestRecovery.
func TailRecovery(recoverTail func(file []byte) (keep int)) (err error) {
	var last lastCall
	defer last.catch(&err)

	return logtest.TestRecovery(func(file []byte) int {
		last.trace("recovering a file of %d bytes", len(file))
		return recoverTail(file)
	})
}
