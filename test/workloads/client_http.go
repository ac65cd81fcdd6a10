package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
)

// httpClient has no [http.Transport], which would silently replace a broken connection.
type httpClient struct {
	socket
	to endpoint
}

func connectHTTP(ctx context.Context, to endpoint) (client, error) {
	s, err := to.dial(ctx, "tcp")
	return &httpClient{socket: s, to: to}, err
}

func (c *httpClient) ask(ctx context.Context, slow bool) error {
	defer c.obey(ctx)()
	url := "http://" + c.to.at.String() + "/"
	if slow {
		url += "slow"
	}
	request, err := http.NewRequest(http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	request.Close = !c.to.lasting
	if err := request.Write(c.Conn); err != nil {
		return err
	}
	response, err := http.ReadResponse(c.in, request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		return err
	}
	if response.StatusCode != http.StatusOK || string(body) != greeting+"\n" {
		return fmt.Errorf("the answer is %s, %.30q", response.Status, body)
	}
	if response.Close && c.to.lasting {
		return c.connectAhead(ctx)
	}
	return nil
}

// connectAhead opens the connection for the next request, as a browser does with a server without keep-alive.
func (c *httpClient) connectAhead(ctx context.Context) error {
	next, err := c.to.dial(ctx, "tcp")
	if err != nil {
		return err
	}
	c.close()
	c.socket = next
	return nil
}
