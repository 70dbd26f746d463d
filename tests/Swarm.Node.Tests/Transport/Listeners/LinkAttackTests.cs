// SPDX-License-Identifier: Apache-2.0
using System.Net.Sockets;
using System.Security.Authentication;
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Hosting.Internal;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Swarm.Rpc.Links;

namespace Swarm.Hosting.Tests.Transport;

/// <summary>Attacks a real server's links as an unknown peer, a worker and a former manager.</summary>
public sealed class LinkAttackTests : IAsyncLifetime
{
    private const string Heartbeat = "/docker.swarmkit.v1.Dispatcher/Heartbeat";
    private const string Session = "/docker.swarmkit.v1.Dispatcher/Session";
    private const string Raft = "/swarm.ext.v1.RaftLink/Messages";

    // With this header, the service never reads and ignores cancellation.
    private static readonly Metadata Hanging = new() { { "hang", "" } };

    private readonly TlsCluster _cluster = new();
    private readonly TaskCompletionSource _testEnded = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly List<string> _callers = [];
    private RpcServer _server = null!;
    private volatile string _removed = "removed";
    private volatile string _demoted = "demoted";

    public async ValueTask InitializeAsync()
    {
        ServerServiceDefinition.Builder services = ServerServiceDefinition.CreateBuilder();
        foreach (string method in TlsCluster.Roles.All.Keys)
        {
            services.AddMethod(TlsCluster.MethodOf(method), ServeAsync);
        }

        _server = await _cluster.ServeAsync(options =>
        {
            options.RemoteServices = [services.Build()];
            options.IsBlacklisted = id => id == _removed;
            options.IsWorker = id => id == _demoted;
        });
    }

    public ValueTask DisposeAsync()
    {
        _testEnded.SetResult();
        return _server.DisposeAsync();
    }

    [Theory]
    [InlineData("no certificate", 0u)]
    [InlineData("removed", 0u)]
    [InlineData("other cluster", 0u)]
    [InlineData("other authority", null)]
    [InlineData("same name", null)]
    [InlineData("expired", null)]
    public async Task UnknownPeer_GetsNoLink_AndItsCallsReachNoService(string kind, uint? greeting)
    {
        NodeCredentials? credentials = kind switch
        {
            "removed" => _cluster.Issue("removed", NodeRole.Manager),
            "other cluster" => _cluster.Issue("m2", NodeRole.Manager, "cluster2"),
            "other authority" => _cluster.Foreign(new TlsCluster().Ca, "m2", NodeRole.Manager),
            "same name" => _cluster.Foreign(_cluster.Rogue(), "m2", NodeRole.Manager),
            "expired" => _cluster.Issue("m2", NodeRole.Manager, now: DateTimeOffset.UtcNow.AddDays(-2)),
            _ => null,
        };
        using RawLink link = await RawLink.ConnectAsync(_server, credentials);

        await link.StartAsync(1, "/docker.swarmkit.v1.Health/Check");

        Assert.Equal(greeting, link.MaxCalls);
        Assert.True(await link.ReadEndAsync() is null or { IsRejected: true });
        Assert.Null(await link.ReadAsync());
        Assert.Empty(_callers);
    }

    [Fact]
    public async Task UnknownPeer_BeginsManyHandshakes_TheOldestEnd_AndANodeGetsItsLink()
    {
        List<Socket> silent = [];
        byte[] hello = [22, 3, 1, 1, 0, .. LinkFrames.Protocol.Protocol.Span];
        for (int i = 0; i < 100; i++)
        {
            silent.Add(new Socket(SocketType.Stream, ProtocolType.Tcp));
            await silent[i].ConnectAsync(_server.RemoteEndPoint!);
            await silent[i].SendAsync(hello);
        }

        await Eventually.TrueAsync(() => silent.Count(static socket => socket.Poll(0, SelectMode.SelectRead)) >= 100 - 64);
        using RawLink link = await ConnectAsync("w1", NodeRole.Worker);

        Assert.Equal(32u, link.MaxCalls);
        silent.ForEach(static socket => socket.Dispose());
    }

    [Fact]
    public async Task UnknownPeer_KeepsTheThreadOfItsHandshakeBusy_ANodeGetsItsLink()
    {
        var busy = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var ended = new ManualResetEventSlim();
        await using RpcServer server = await _cluster.ServeAsync(options =>
        {
            options.GetAddressRole = _ => busy.Task.IsCompleted ? CallerRole.Worker : CallerRole.None;
            options.UntrustedNodeCalled = _ =>
            {
                busy.SetResult();
                ended.Wait();
            };
        });
        Task<RawLink> stranger = RawLink.ConnectAsync(server, _cluster.Foreign(_cluster.Rogue(), "m2", NodeRole.Manager));
        await busy.Task;

        using RawLink node = await RawLink.ConnectAsync(server, _cluster.Issue("w1", NodeRole.Worker)).WaitAsync(TestLimits.Hang);

        ended.Set();
        (await stranger).Dispose();
        Assert.Equal(32u, node.MaxCalls);
    }

    [Theory]
    [InlineData("w1", NodeRole.Worker)]
    [InlineData("demoted", NodeRole.Manager)]
    public async Task Worker_ClaimsToForwardForAManager_ReachesOnlyCriticalMethods_AndNeverAsAManager(string id, NodeRole role)
    {
        Metadata forged = ForwardedIdentity.Write(new CallerIdentity(CallerRole.Manager, "manager1", TlsCluster.Id), "192.0.2.1:1");
        using RawLink link = await ConnectAsync(id, role);
        uint number = 0;

        foreach (string method in TlsCluster.Roles.All.Keys)
        {
            foreach (Metadata? headers in (Metadata?[])[null, forged])
            {
                await link.StartAsync(++number, method, headers);
                await link.SendAsync(FrameType.Complete, number, []);
                LinkCallStatus? end = await link.ReadEndAsync();
                bool isVital = CriticalMethods.Contains(method, TlsCluster.VitalFeatureMethods);
                Assert.True(isVital || end?.Code == (int)StatusCode.Unimplemented, method);
            }
        }

        Assert.Equal(32u, link.MaxCalls);
        Assert.Equal([$"Worker {id}"], _callers.Distinct());
    }

    [Fact]
    public async Task Worker_StartsAndCancelsCallsThatDoNotEnd_OnlyTwiceTheLimitRuns()
    {
        using RawLink link = await ConnectAsync("w1", NodeRole.Worker);

        for (uint number = 1; number <= 65; number++)
        {
            await link.StartAsync(number, Session, Hanging);
            await link.SendAsync(FrameType.Cancel, number, []);
        }

        Assert.True((await link.ReadEndAsync())?.IsRejected);
    }

    [Fact]
    public async Task Worker_IgnoresTheWindow_LosesItsLink()
    {
        using RawLink link = await ConnectAsync("w1", NodeRole.Worker);
        await link.StartAsync(1, Session, Hanging);

        for (int sent = 0; sent <= LinkStream.Window; sent += 1024)
        {
            await link.SendAsync(FrameType.Message, 1, new byte[1024]);
        }

        Assert.Null(await link.ReadEndAsync());
    }

    [Fact]
    public async Task Worker_SendsAMessageWithoutAnEnd_LosesItsLink()
    {
        using RawLink link = await ConnectAsync("w1", NodeRole.Worker);
        await link.StartAsync(1, Heartbeat);

        for (int sent = 0; sent <= LinkFrames.MaxWorkerRequestSize; sent += LinkFrames.MaxPayloadSize)
        {
            await link.SendAsync(FrameType.Part, 1, new byte[LinkFrames.MaxPayloadSize]);
        }

        Assert.Null(await link.ReadEndAsync());
    }

    [Theory]
    [InlineData(LinkFrames.MaxHeaders + 1, 0)]
    [InlineData(1, LinkFrames.MaxStartSize)]
    public async Task Worker_SendsTooManyOrTooLargeHeaders_LosesItsLink(int count, int size)
    {
        using RawLink link = await ConnectAsync("w1", NodeRole.Worker);

        await link.StartAsync(1, Heartbeat, [.. Enumerable.Repeat(new Metadata.Entry("a", new string('b', size)), count)]);
        await link.SendAsync(FrameType.Complete, 1, []);

        Assert.Null(await link.ReadEndAsync());
    }

    [Fact]
    public async Task Worker_AnnouncesAHugeFrame_LosesItsLink()
    {
        using RawLink link = await ConnectAsync("w1", NodeRole.Worker);

        await link.SendAsync((byte[])[(byte)FrameType.Start, 0, 0, 0, 1, 255, 255, 255, 255]);

        Assert.Null(await link.ReadAsync());
    }

    [Fact]
    [Slow]
    public async Task Worker_NeverReads_LosesItsLink()
    {
        using RawLink link = await ConnectAsync("w1", NodeRole.Worker);
        string unknown = new('x', 4_000);

        uint number = 0;
        while (await link.StartAsync(++number, unknown).WaitAsync(TestLimits.Hang))
        {
            Assert.InRange(number, 0u, 1_000_000u);
        }
    }

    [Fact]
    [Slow]
    public async Task Workers_OpenTooManyLinks_GetNoMore_ButAManagerDoes()
    {
        List<RawLink> links = [];
        for (int node = 0; node <= LinkListener.MaxTotalWorkerLinks / LinkListener.MaxLinksPerWorker; node++)
        {
            NodeCredentials worker = _cluster.Issue($"w{node}", NodeRole.Worker);
            for (int i = 0; i <= LinkListener.MaxLinksPerWorker; i++)
            {
                links.Add(await RawLink.ConnectAsync(_server, worker));
            }
        }

        using RawLink manager = await ConnectAsync("m2", NodeRole.Manager);

        Assert.Equal(0u, links[LinkListener.MaxLinksPerWorker].MaxCalls);
        Assert.Equal(LinkListener.MaxTotalWorkerLinks, links.Count(static link => link.MaxCalls > 0));
        Assert.Equal(1_000u, manager.MaxCalls);
        links.ForEach(static link => link.Dispose());
    }

    [Fact]
    public async Task Worker_NoLinkIsLeft_IsDeclinedWithoutAHandshake_AndUsesHttp2()
    {
        await using RpcServer server = await _cluster.ServeAsync(static options => options.GetAddressRole = static _ => CallerRole.Worker);
        List<RawLink> links = [];
        NodeCredentials worker = null!;
        for (int i = 0; i < LinkListener.MaxTotalWorkerLinks; i++)
        {
            worker = i % LinkListener.MaxLinksPerWorker == 0 ? _cluster.Issue($"w{i}", NodeRole.Worker) : worker;
            links.Add(await RawLink.ConnectAsync(server, worker));
        }

        NodeCredentials last = _cluster.Issue("last", NodeRole.Worker);
        await Assert.ThrowsAsync<AuthenticationException>(() => RawLink.ConnectAsync(server, last));
        await using IRpcConnection connection = TlsCluster.ConnectWithLinks(server, RpcTrust.Mutual(new NodeCredentialsSource(last)));

        Assert.StartsWith("Worker|", await TlsCluster.CallAsync(connection, Heartbeat), StringComparison.Ordinal);
        links.ForEach(static link => link.Dispose());
    }

    [Fact]
    public async Task Manager_IsRemovedDuringACall_ItsNextMessageAndItsNextCallAreRejected()
    {
        using RawLink link = await ConnectAsync("m2", NodeRole.Manager);
        await link.StartAsync(1, Raft);
        await link.SendAsync(FrameType.Message, 1, []);
        Assert.Equal(FrameType.Message, (await link.ReadAsync())?.Type);

        _removed = "m2";

        await link.SendAsync(FrameType.Message, 1, []);
        Assert.Equal((int)StatusCode.PermissionDenied, (await link.ReadEndAsync())?.Code);
        await link.StartAsync(2, Heartbeat);
        Assert.Equal((int)StatusCode.PermissionDenied, (await link.ReadEndAsync())?.Code);
    }

    [Fact]
    public async Task Manager_IsDemotedDuringACall_ItsNextMessageIsThatOfAWorker()
    {
        using RawLink link = await ConnectAsync("m2", NodeRole.Manager);
        await link.StartAsync(1, Raft);
        await link.SendAsync(FrameType.Message, 1, []);
        Assert.Equal((byte)CallerRole.Manager, (await link.ReadAsync())?.Payload[0]);

        _demoted = "m2";

        await link.SendAsync(FrameType.Message, 1, []);
        Assert.Equal((byte)CallerRole.Worker, (await link.ReadAsync())?.Payload[0]);
    }

    private Task<RawLink> ConnectAsync(string id, NodeRole role) => RawLink.ConnectAsync(_server, _cluster.Issue(id, role));

    private async Task ServeAsync(IAsyncStreamReader<byte[]> requests, IServerStreamWriter<byte[]> responses, ServerCallContext context)
    {
        lock (_callers)
        {
            _callers.Add($"{context.GetCaller().Role} {context.GetCaller().NodeId}");
        }

        if (context.RequestHeaders.Get("hang") is not null)
        {
            await _testEnded.Task;
        }

        while (await requests.MoveNext())
        {
            await responses.WriteAsync([(byte)context.GetCaller().Role]);
        }
    }
}
