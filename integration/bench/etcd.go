package main

import (
	"context"
	"fmt"
	"os/exec"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/types/known/emptypb"
)

// etcd is a cluster of three on this machine.
var etcd = replicatedLog{"etcd", []string{"etcd", "etcd-server"}, func(b *sandbox) (clients, error) {
	var names, peers, addrs []string
	for i := range 3 {
		peers = append(peers, "http://"+b.addr())
		addrs = append(addrs, b.addr())
		names = append(names, fmt.Sprintf("n%d=%s", i, peers[i]))
	}
	for i := range 3 {
		data, err := b.sub(fmt.Sprint("etcd", i))
		if err != nil {
			return nil, err
		}
		_, err = b.start(exec.Command("etcd", "--name", fmt.Sprint("n", i), "--data-dir", data, "--log-level", "error",
			"--listen-peer-urls", peers[i], "--initial-advertise-peer-urls", peers[i],
			"--listen-client-urls", "http://"+addrs[i], "--advertise-client-urls", "http://"+addrs[i],
			"--initial-cluster", strings.Join(names, ",")))
		if err != nil {
			return nil, err
		}
	}
	var conns []*grpc.ClientConn
	for _, addr := range addrs {
		conn, err := grpc.NewClient(addr, grpc.WithTransportCredentials(insecure.NewCredentials()))
		if err != nil {
			return nil, err
		}
		context.AfterFunc(b.ctx, func() { _ = conn.Close() })
		if err := b.until("etcd takes writes", func() error { return put(b.ctx, conn, "first", nil) }); err != nil {
			return nil, err
		}
		conns = append(conns, conn)
	}
	return func(i int) write {
		return func(content []byte) error { return put(b.ctx, conns[i%len(conns)], fmt.Sprint("client", i), content) }
	}, nil
}}

// put calls etcd's KV.Put. Its request has the key as field 1 and the value as field 2, which are
// sent as the unknown fields of an empty message. So the module needs no etcd client.
func put(ctx context.Context, conn *grpc.ClientConn, key string, value []byte) error {
	req := &emptypb.Empty{}
	fields := protowire.AppendString(protowire.AppendTag(nil, 1, protowire.BytesType), key)
	fields = protowire.AppendBytes(protowire.AppendTag(fields, 2, protowire.BytesType), value)
	req.ProtoReflect().SetUnknown(fields)
	return conn.Invoke(ctx, "/etcdserverpb.KV/Put", req, &emptypb.Empty{})
}
