package dispatcher

// JupyterLab asks for the history when it connects, and shows the kernel's state as "Unknown" until
// the kernel reports that it is idle after a request. GoNB reports nothing for this request.
func init() { BusyMessageTypes = append(BusyMessageTypes, "history_request") }
