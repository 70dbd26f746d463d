// SPDX-License-Identifier: Apache-2.0
using System.Net.Sockets;
using Grpc.Core;
using Swarm.Api;
using Swarm.Hosting.Internal;
using Swarm.Rpc;

namespace Swarm.Hosting.Tests.Transport;

/// <summary>
/// Tests that large, slow and unfinished requests from callers without a certificate cannot exhaust a manager's memory or connections.
/// </summary>
public sealed class AnonymousCallerTests
{
    private const string PermissionDenied = "7";
    private const string ResourceExhausted = "8";
    private const string Unimplemented = "12";
    private const string ManagerMethod = "/docker.swarmkit.v1.Control/CreateSecret";
    private const string JoinMethod = "/docker.swarmkit.v1.NodeCA/IssueNodeCertificate";
    private const string RootMethod = "/docker.swarmkit.v1.CA/GetRootCACertificate";
    private const string WorkerMethod = "/docker.swarmkit.v1.Dispatcher/Heartbeat";

    private readonly TlsCluster _cluster = new();

    [Fact]
    public async Task Call_NotAllowed_IsRejectedBeforeItsBodyArrives()
    {
        await using RpcServer server = await ServeAsync(static l => l.MaxRejectedCalls = 100);
        using var client = new AnonymousClient(server);
        for (int i = 0; i < 100; i++)
        {
            string result = await client.StartCallAsync(ManagerMethod).WaitAsync(TestLimits.Hang, TestContext.Current.CancellationToken);
            Assert.Equal(PermissionDenied, result);
        }
    }

    [Fact]
    public async Task Calls_RejectedMoreOftenThanTheLimit_EndTheConnection()
    {
        await using RpcServer server = await ServeAsync(static l => l.MaxRejectedCalls = 3);
        using var client = new AnonymousClient(server);
        for (int i = 0; i < 3; i++)
        {
            Assert.Equal(
                PermissionDenied,
                await client.StartCallAsync(ManagerMethod).WaitAsync(TestLimits.Hang, TestContext.Current.CancellationToken)
            );
        }

        Assert.False(client.Ended.IsCompleted);
        await Assert.ThrowsAnyAsync<Exception>(() => client.StartCallAsync(ManagerMethod));
        await client.Ended.WaitAsync(TestLimits.Hang, TestContext.Current.CancellationToken);
    }

    [Fact]
    public async Task Connection_WithoutAnyData_EndsAfterTheHandshakeTimeout()
    {
        await using RpcServer server = await ServeAsync(set: static o => o.HandshakeTimeout = TimeSpan.FromMilliseconds(100));
        using var silent = new TcpClient();
        await silent.ConnectAsync(server.RemoteEndPoint!, TestContext.Current.CancellationToken);
        await EndAsync(silent).WaitAsync(TestLimits.Hang, TestContext.Current.CancellationToken);
    }

    [Fact]
    public async Task Handshakes_ThatNeverEnd_LetOthersThrough()
    {
        await using RpcServer server = await ServeAsync(set: static o => o.HandshakeTimeout = TimeSpan.FromMinutes(5));
        var stopped = new List<TcpClient>();
        try
        {
            for (int i = 0; i < 20 * Environment.ProcessorCount; i++)
            {
                // The first bytes of a TLS record that is never completed.
                var client = new TcpClient();
                stopped.Add(client);
                await client.ConnectAsync(server.RemoteEndPoint!, TestContext.Current.CancellationToken);
                await client.GetStream().WriteAsync(new byte[] { 22, 3, 1, 1, 0 }, TestContext.Current.CancellationToken);
            }

            await using IRpcConnection joining = TlsCluster.Connect(server, RpcTrust.RootOnly(_cluster.Ca.CertificatePem));
            Assert.StartsWith("None|", await TlsCluster.CallAsync(joining, RootMethod), StringComparison.Ordinal);
        }
        finally
        {
            stopped.ForEach(c => c.Dispose());
        }
    }

    [Fact]
    public async Task Call_OfAWorkerToAManagerMethod_IsRejectedBeforeItsBodyArrives()
    {
        await using RpcServer server = await ServeAsync();
        using var client = new AnonymousClient(server, _cluster.Issue("w1", NodeRole.Worker));
        Assert.Equal(
            PermissionDenied,
            await client.StartCallAsync(ManagerMethod).WaitAsync(TestLimits.Hang, TestContext.Current.CancellationToken)
        );
    }

    [Fact]
    public async Task Call_UnknownMethod_IsUnimplemented()
    {
        await using RpcServer server = await ServeAsync();
        using var anonymous = new AnonymousClient(server);
        using var worker = new AnonymousClient(server, _cluster.Issue("w1", NodeRole.Worker));
        foreach (AnonymousClient client in new[] { anonymous, worker })
        {
            string result = await client
                .StartCallAsync("/swarm.ext.v9.Future/Method", announced: 10)
                .WaitAsync(TestLimits.Hang, TestContext.Current.CancellationToken);
            Assert.Equal(Unimplemented, result);
        }
    }

    [Fact]
    public async Task Calls_MoreThanTheLimit_AreRejected()
    {
        await using RpcServer server = await ServeAsync(static l =>
        {
            l.MaxCallsPerConnection = 2;
            l.MinRequestRate = 0.001;
        });
        await using IRpcConnection connection = TlsCluster.Connect(server, RpcTrust.RootOnly(_cluster.Ca.CertificatePem));
        await TlsCluster.CallAsync(connection, RootMethod);

        // Two of the calls stay open because their requests are never completed, so the rejected call finishes first.
        Task<StatusCode>[] calls = [.. Enumerable.Range(0, 3).Select(_ => SendWithoutEndAsync(connection))];
        Task<StatusCode> ended = await Task.WhenAny(calls).WaitAsync(TestLimits.Hang, TestContext.Current.CancellationToken);

        // The client is still sending its request, so it may see the stream close before it reads the status.
        Assert.True(await ended is StatusCode.ResourceExhausted or StatusCode.Cancelled, $"{await ended}");
        Assert.Equal(2, calls.Count(static c => !c.IsCompleted));
    }

    [Fact]
    public async Task Call_Unfinished_EndsAfterTheTimeout()
    {
        await using RpcServer server = await ServeAsync(static l => l.CallTimeout = TimeSpan.FromMilliseconds(100));
        await using IRpcConnection connection = TlsCluster.Connect(server, RpcTrust.RootOnly(_cluster.Ca.CertificatePem));
        StatusCode result = await SendWithoutEndAsync(connection).WaitAsync(TestLimits.Hang, TestContext.Current.CancellationToken);
        Assert.Equal(StatusCode.DeadlineExceeded, result);
    }

    [Fact]
    public async Task Request_LargerThanTheLimit_IsRejected()
    {
        await using RpcServer server = await ServeAsync();
        using var client = new AnonymousClient(server);
        string result = await client
            .StartCallAsync(JoinMethod, announced: 1024 * 1024, sent: 64 * 1024)
            .WaitAsync(TestLimits.Hang, TestContext.Current.CancellationToken);
        Assert.Equal(ResourceExhausted, result);
    }

    [Fact]
    public async Task Connections_MoreThanTheLimit_OldestEndsAndNodesStay()
    {
        await using RpcServer server = await ServeAsync(l => l.MaxConnections = 3, o => o.MaxConnections = 1);
        await using var node = new KeptConnection(server.RemoteEndPoint!, _cluster.Issue("w1", NodeRole.Worker));
        await TlsCluster.CallAsync(node, WorkerMethod);
        AnonymousClient[] clients = [.. Enumerable.Range(0, 20).Select(_ => new AnonymousClient(server))];
        foreach (AnonymousClient client in clients)
        {
            Assert.Equal(PermissionDenied, await client.StartCallAsync(ManagerMethod));
        }

        await Task.WhenAll(clients[..17].Select(c => c.Ended)).WaitAsync(TestLimits.Hang, TestContext.Current.CancellationToken);
        Assert.All(clients[17..], c => Assert.False(c.Ended.IsCompleted));
        await using IRpcConnection joining = TlsCluster.Connect(server, RpcTrust.RootOnly(_cluster.Ca.CertificatePem));
        Assert.StartsWith("None|", await TlsCluster.CallAsync(joining, RootMethod), StringComparison.Ordinal);
        Assert.StartsWith("Worker|w1|", await TlsCluster.CallAsync(node, WorkerMethod), StringComparison.Ordinal);
        Assert.False(node.Ended.IsCompleted);
        Array.ForEach(clients, c => c.Dispose());
    }

    [Fact]
    public async Task Handshakes_MoreThanTheLimit_EndAndNodesCanConnect()
    {
        await using RpcServer server = await ServeAsync(set: o =>
        {
            o.MaxHandshakes = 3;
            o.HandshakeTimeout = TimeSpan.FromMinutes(5);
        });
        TcpClient[] silent = [.. Enumerable.Range(0, 20).Select(_ => new TcpClient())];
        try
        {
            var open = new List<Task>();
            foreach (TcpClient client in silent)
            {
                await client.ConnectAsync(server.RemoteEndPoint!, TestContext.Current.CancellationToken);
                open.Add(EndAsync(client));
            }

            while (open.Count > 3)
            {
                Task ended = await Task.WhenAny(open).WaitAsync(TestLimits.Hang, TestContext.Current.CancellationToken);
                open.Remove(ended);
            }

            await using IRpcConnection node = TlsCluster.Connect(
                server,
                RpcTrust.Mutual(new NodeCredentialsSource(_cluster.Issue("w1", NodeRole.Worker)))
            );
            Assert.StartsWith("Worker|w1|", await TlsCluster.CallAsync(node, WorkerMethod), StringComparison.Ordinal);
        }
        finally
        {
            Array.ForEach(silent, c => c.Dispose());
        }
    }

    [Fact]
    public void Options_OutOfRange_AreRejected()
    {
        foreach (
            Action<AnonymousCallerLimits> set in new Action<AnonymousCallerLimits>[]
            {
                l => l.MaxConnections = 0,
                l => l.MaxCallsPerConnection = 0,
                l => l.MaxRejectedCalls = 0,
                l => l.MaxRequestSize = 10,
                l => l.MinRequestRate = 0,
                l => l.CallTimeout = TimeSpan.Zero,
            }
        )
        {
            var options = new RpcServerOptions { RemoteAddress = "127.0.0.1:0" };
            options.Validate();
            set(options.AnonymousCallers);
            Assert.Throws<ArgumentException>(options.Validate);
        }
    }

    /// <summary>Sends a unary request, but never completes the stream.</summary>
    private static async Task<StatusCode> SendWithoutEndAsync(IRpcConnection connection)
    {
        using AsyncDuplexStreamingCall<byte[], byte[]> call = connection.Invoker.AsyncDuplexStreamingCall(
            TlsCluster.MethodOf(JoinMethod),
            null,
            new CallOptions()
        );
        var e = await Assert.ThrowsAsync<RpcException>(async () =>
        {
            await call.RequestStream.WriteAsync([], TestContext.Current.CancellationToken);
            await call.ResponseStream.MoveNext(TestContext.Current.CancellationToken);
        });
        return e.StatusCode;
    }

    private static async Task EndAsync(TcpClient client)
    {
        try
        {
            Assert.Equal(0, await client.GetStream().ReadAsync(new byte[1], TestContext.Current.CancellationToken));
        }
        catch (Exception e) when (e is IOException or ObjectDisposedException)
        {
            // The server reset the connection, or the test is over.
        }
    }

    private Task<RpcServer> ServeAsync(Action<AnonymousCallerLimits>? limit = null, Action<RpcServerOptions>? set = null) =>
        _cluster.ServeAsync(o =>
        {
            o.RemoteServices =
            [
                Control.BindService(new NoControl()),
                NodeCA.BindService(new NoNodeCa()),
                .. TlsCluster.Services(static m => m is RootMethod or WorkerMethod),
            ];
            limit?.Invoke(o.AnonymousCallers);
            set?.Invoke(o);
        });

    private sealed class NoControl : Control.ControlBase;

    private sealed class NoNodeCa : NodeCA.NodeCABase;
}
