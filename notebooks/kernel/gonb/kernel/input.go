package kernel

// PromptInput shows an input box. It is ready for the answer before it asks.
func (m *MessageImpl) PromptInput(prompt string, isPassword bool, answer OnInputFn) error {
	m.kernel.stdinFn = answer
	m.kernel.stdinMsg = m
	return m.stockPromptInput(prompt, isPassword, answer)
}
