module github.com/binlogmq/binlogmq/test/bench/peers

go 1.27.3
