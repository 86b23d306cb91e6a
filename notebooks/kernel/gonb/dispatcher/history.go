package dispatcher

func init() {
	// JupyterLab asks for the history when it connects, and shows the kernel's state as "Unknown"
	// until the kernel is idle after a request. GoNB reports no state for this one.
	BusyMessageTypes = append(BusyMessageTypes, "history_request")
}
