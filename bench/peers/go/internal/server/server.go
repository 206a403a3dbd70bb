// Package server is what the systems share whose server is a process of its own, beside the clients.
package server

import (
	"net"
	"os"
	"os/exec"
	"syscall"
)

// Start starts a server. Its log goes where this process's goes, and it does not outlive this process.
func Start(program string, args ...string) (*exec.Cmd, error) {
	server := exec.Command(program, args...)
	server.Stdout = os.Stderr
	server.Stderr = os.Stderr
	server.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	return server, server.Start()
}

// Stop asks a server to end, and waits for that.
func Stop(server *exec.Cmd) error {
	_ = server.Process.Signal(syscall.SIGTERM)
	return server.Wait()
}

// FreeAddress is one that the system has free now.
func FreeAddress() (string, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", err
	}
	defer listener.Close()
	return listener.Addr().String(), nil
}
