// Package agentspec reads what describes the parameters of a fence agent or an OCF agent: the agent's metadata, and the
// operator's file with their values. It runs no agent.
package agentspec
