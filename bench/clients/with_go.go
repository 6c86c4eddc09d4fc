// Test application for go-redis; compare.py describes its behavior and output.
package main

import (
    "context"
    "fmt"
    "os"
    "time"

    "github.com/redis/go-redis/v9"
)

func main() {
    mode, key := os.Args[2], os.Args[3]
    options := redis.ClusterOptions{
        MaxRedirects:    40,
        MaxRetryBackoff: 500 * time.Millisecond,
        ReadTimeout:     15 * time.Second,
        ReadOnly:        mode == "replicas",
    }
    if mode == "once" {
        options.MaxRedirects = -1
    }
    for _, port := range os.Args[4:] {
        options.Addrs = append(options.Addrs, "127.0.0.1:"+port)
    }
    client := redis.NewClusterClient(&options)
    ctx := context.Background()
    go func() {
        for range time.Tick(time.Second) {
            client.ReloadState(ctx)
        }
    }()
    for {
        count, err := client.Incr(ctx, key).Result()
        tell("incr", count, err)
        value, err := client.Get(ctx, key).Result()
        tell("get", value, err)
        time.Sleep(50 * time.Millisecond)
    }
}

func tell(name string, value any, err error) {
    switch err {
    case nil:
        fmt.Println(name, value)
    case redis.Nil:
        fmt.Println(name, "nil")
    default:
        fmt.Println("error", err)
    }
}
