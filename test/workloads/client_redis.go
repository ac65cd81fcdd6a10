package main

import (
	"context"
	"fmt"
	"io"
)

// redisClient speaks RESP itself, because redis-cli silently replaces a broken connection.
type redisClient struct{ socket }

func connectRedis(ctx context.Context, to endpoint) (client, error) {
	s, err := to.dial(ctx, "tcp")
	return redisClient{s}, err
}

func (c redisClient) ask(ctx context.Context, slow bool) error {
	defer c.obey(ctx)()
	command := encodeRESP("SET", "greeting", greeting)
	want := "+OK\r\n"
	if slow {
		command = encodeRESP("BLPOP", "empty", fmt.Sprint(slowTime.Seconds()))
		want = "*-1\r\n" // nothing has arrived in that time
	}
	if _, err := io.WriteString(c.Conn, command); err != nil {
		return err
	}
	answer, err := c.in.ReadString('\n')
	if err == nil && answer != want {
		err = fmt.Errorf("the answer is %q", answer)
	}
	return err
}

func encodeRESP(words ...string) string {
	text := fmt.Sprintf("*%d\r\n", len(words))
	for _, word := range words {
		text += fmt.Sprintf("$%d\r\n%s\r\n", len(word), word)
	}
	return text
}
