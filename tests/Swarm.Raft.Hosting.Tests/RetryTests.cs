// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Swarm.Raft.Hosting.Tests;

/// <summary>Tests retries and deadlines. A proxy in front of each member can hold back incoming frames and lose responses.</summary>
public sealed class RetryTests : IAsyncDisposable
{
    private static readonly byte[] One = BitConverter.GetBytes(1L);
    private readonly string _home = Directory.CreateTempSubdirectory("raft-retries-").FullName;
    private readonly Dictionary<ulong, RaftGroup> _groups = [];
    private readonly Dictionary<ulong, RaftGroupOptions> _options = [];
    private readonly CancellationTokenSource _stop = new();
    private readonly TaskCompletionSource _lost = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _healed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile Func<Hello, int, bool> _holdsFrame = static (_, _) => false;
    private volatile Func<ulong, ulong, bool> _losesResponses = static (_, _) => false;
    private volatile bool _closesConnections;

    public async ValueTask DisposeAsync()
    {
        foreach (RaftGroup group in _groups.Values)
        {
            await group.DisposeAsync();
        }

        await _stop.CancelAsync();
        _stop.Dispose();
        Directory.Delete(_home, recursive: true);
    }

    [Fact]
    public void Route_AfterFailures_TriesEachPeer_AndReturnsToTheLeader()
    {
        using var replaced = new CancellationTokenSource();
        var route = new ForwardingRoute(3, replaced);
        route.ReportFailure(3, [2, 3, 4], 0);
        route.ReportFailure(3, [2, 3, 4], 0);
        Assert.Equal(4UL, route.GetNextHop(0));

        route.ReportFailure(4, [2, 3, 4], 0);
        Assert.Equal(2UL, route.GetNextHop(0));
        Assert.Equal(3UL, route.GetNextHop(ForwardingRoute.DetourDuration));
    }

    [Theory]
    [Level(TestLevel.Long)]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Proposals_WhoseResponsesAreLost_AreRelayedAndAppliedOnce(bool closesConnections)
    {
        (RaftGroup leader, RaftGroup follower) = await StartThreeAsync();
        _closesConnections = closesConnections;
        _losesResponses = (sender, receiver) => sender == follower.Id && receiver == leader.Id;

        await ProposeManyAsync(follower);

        Assert.True(_lost.Task.IsCompleted);
    }

    [Fact]
    [Level(TestLevel.Long)]
    public async Task Proposals_StuckOnASilentLeader_MoveToItsSuccessor()
    {
        (RaftGroup leader, RaftGroup follower) = await StartThreeAsync();
        _losesResponses = (_, receiver) => receiver == leader.Id;
        Task proposing = ProposeManyAsync(follower);
        await _lost.Task.WaitAsync(TestLimits.Hang);

        await leader.TransferLeadershipAsync();

        await proposing;
    }

    [Fact]
    [Level(TestLevel.Long)]
    public async Task Calls_BehindABlockedStateMachine_TimeOut_AndACommandIdMakesTheRetrySafe()
    {
        RaftGroup group = await StartAsync(new() { Directory = _home, RequestTimeout = TimeSpan.FromSeconds(2) });
        using var release = new ManualResetEventSlim();
        var blocked = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Task reading = Task.Run(() => group.ReadAsync((Counter _) => blocked.TrySetResult() && release.Wait(TestLimits.Hang)));
        await blocked.Task.WaitAsync(TestLimits.Hang);

        Task[] calls = [group.ProposeAsync(One, "payment"), group.ReadAsync((Counter c) => c.Value), group.RemoveMemberAsync(1)];
        RaftException[] errors = await Task.WhenAll(calls.Select(call => Assert.ThrowsAsync<RaftException>(() => call)));
        release.Set();
        await reading;
        await group.DisposeAsync();
        group = await StartAsync(new() { Directory = _home });

        Assert.Equal(RaftErrorCode.OutcomeUnknown, errors[0].Code);
        Assert.Equal(One, await group.ProposeAsync(One, "payment"));
        await Assert.ThrowsAsync<ArgumentException>("commandId", () => group.ProposeAsync(new byte[8], "payment"));
        Assert.Equal(1, await group.ReadAsync((Counter c) => c.Value));
    }

    [Fact]
    public void Route_WithoutALeader_KeepsItsRelay()
    {
        using var replaced = new CancellationTokenSource();
        var route = new ForwardingRoute(0, replaced);
        route.ReportFailure(0, [2, 3], 0);

        Assert.Equal(2UL, route.GetNextHop(ForwardingRoute.DetourDuration));
    }

    [Fact]
    [Level(TestLevel.Long)]
    public async Task Callers_WithShortDeadlines_DetourAroundABlackHole()
    {
        (RaftGroup leader, RaftGroup follower) = await StartThreeAsync();
        _losesResponses = (sender, receiver) => sender == follower.Id && receiver == leader.Id;

        // Shorter than the timeout of a forwarded attempt, so the caller always gives up first.
        TimeSpan callerDeadline = TimeSpan.FromMilliseconds(300);
        await Eventually.TrueAsync("a proposal gets through", async () =>
        {
            using var deadline = new CancellationTokenSource(callerDeadline);
            return await Record.ExceptionAsync(() => follower.ProposeAsync(One, "payment", deadline.Token)) is null;
        });

        Assert.Equal(1, await follower.ReadAsync((Counter c) => c.Value));
    }

    [Fact]
    [Level(TestLevel.Long)]
    public async Task Follower_CutOffFromTheLeader_WritesThroughAPeer()
    {
        (RaftGroup leader, RaftGroup follower) = await StartThreeAsync();
        _holdsFrame = (hello, _) => IsBetween(hello, leader, follower);
        await Eventually.TrueAsync(() => follower.Leader == 0);

        // Waiting for the local state would take the whole request timeout.
        Assert.Equal(One, await follower.ProposeAsync(One).WaitAsync(TestLimits.Hang / 2));
        Assert.Equal(2, BitConverter.ToInt64(await follower.ProposeAsync(One).WaitAsync(TestLimits.Hang / 2)));
        Assert.Equal(0, ((Counter)follower.StateMachine).Value);
    }

    [Theory]
    [Level(TestLevel.Long)]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Leader_ThatMissesLargePackets_IsReplacedOnlyIfNoDetourWorks(bool onAllPaths)
    {
        (RaftGroup leader, RaftGroup follower) = await StartThreeAsync();
        _holdsFrame = (hello, bytes) => bytes > 1400 && hello.To == leader.Id && (onAllPaths || hello.From == follower.Id);
        byte[] large = [.. One, .. new byte[2000]];

        Assert.Equal(One, await follower.ProposeAsync(large).WaitAsync(TestLimits.Hang));

        Assert.Equal(onAllPaths, follower.Leader != leader.Id);
    }

    [Fact]
    [Level(TestLevel.Long)]
    public async Task Follower_ReceivingASnapshot_IsDegradedUntilItIsInstalled()
    {
        (RaftGroup leader, RaftGroup follower) = await StartThreeAsync(snapshotEntries: 5);
        await follower.DisposeAsync();
        for (int i = 0; i < 50; i++)
        {
            await leader.ProposeAsync(One);
        }

        // An empty frame ends a snapshot.
        _holdsFrame = static (hello, bytes) => hello.Kind == ConnectionKind.Snapshot && bytes == 0;
        follower = await StartAsync(_options[follower.Id]);
        await Eventually.TrueAsync(() => follower.CheckHealth().Description?.Contains("snapshot", StringComparison.Ordinal) == true);
        Assert.Equal(HealthStatus.Degraded, (await follower.CheckHealthAsync()).Status);

        _healed.SetResult();
        await Eventually.TrueAsync("the follower recovers", async () => (await follower.CheckHealthAsync()).Status == HealthStatus.Healthy);
        Assert.Equal(50, ((Counter)follower.StateMachine).Value);
    }

    private static bool IsBetween(Hello hello, RaftGroup a, RaftGroup b) =>
        (hello.From == a.Id && hello.To == b.Id) || (hello.From == b.Id && hello.To == a.Id);

    // More calls than the transport has connections for.
    private static async Task ProposeManyAsync(RaftGroup group)
    {
        byte[][] results = await Task.WhenAll(Enumerable.Range(0, 50).Select(_ => group.ProposeAsync(One))).WaitAsync(TestLimits.Hang);

        Assert.Equal(Enumerable.Range(1, 50), results.Select(static result => (int)BitConverter.ToInt64(result)).Order());
        Assert.Equal(50, await group.ReadAsync((Counter c) => c.Value));
    }

    private async Task<RaftGroup> StartAsync(RaftGroupOptions options)
    {
        var group = new RaftGroup("retries", options, new Counter());
        _groups[options.Id] = group;
        _options[options.Id] = options;
        await group.StartAsync();
        return group;
    }

    private async Task<(RaftGroup Leader, RaftGroup Follower)> StartThreeAsync(long snapshotEntries = 10_000)
    {
        var members = Enumerable.Range(1, 3).ToDictionary(static id => (ulong)id, static _ => $"127.0.0.1:{TestPorts.Take()}");
        foreach ((ulong id, string address) in members)
        {
            string listen = $"127.0.0.1:{TestPorts.Take()}";
            _ = AcceptAsync(id, IPEndPoint.Parse(address), IPEndPoint.Parse(listen), _stop.Token);
            await StartAsync(
                new()
                {
                    Id = id,
                    Directory = Path.Combine(_home, $"{id}"),
                    Members = members,
                    Listen = listen,
                    RequestTimeout = TestLimits.Hang,
                    Node = { SnapshotEntries = snapshotEntries, KeepEntries = 0 },
                }
            );
        }

        await Task.WhenAll(_groups.Values.Select(static group => group.ReadBarrierAsync()));
        ulong leader = _groups[1].Leader;
        return (_groups[leader], _groups[(leader % 3) + 1]);
    }

    private async Task AcceptAsync(ulong member, IPEndPoint address, IPEndPoint target, CancellationToken stop)
    {
        using var listener = new TcpListener(address);
        listener.Start();
        while (true)
        {
            _ = ProxyAsync(member, await listener.AcceptSocketAsync(stop), target, stop);
        }
    }

    private async Task ProxyAsync(ulong member, Socket accepted, IPEndPoint target, CancellationToken stop)
    {
        using var client = new NetworkStream(accepted, ownsSocket: true);
        using var connection = new TcpClient();
        try
        {
            await connection.ConnectAsync(target, stop);
            NetworkStream server = connection.GetStream();
            byte[] frame = await ReadFrameAsync(client, stop);
            var hello = Hello.Decode(frame.AsMemory(4));
            await server.WriteAsync(frame, stop);
            await client.WriteAsync(await ReadFrameAsync(server, stop), stop);

            // Receipts on a message connection are not framed.
            Task responses = hello.Kind == ConnectionKind.Messages ? server.CopyToAsync(client, stop) : CopyResponsesAsync(server, hello);
            await await Task.WhenAny(CopyIncomingAsync(server, hello), responses);
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            // One side closed the connection, or is not listening yet.
        }

        async Task CopyIncomingAsync(Stream destination, Hello peer)
        {
            while (true)
            {
                byte[] incoming = await ReadFrameAsync(client, stop);
                if (_holdsFrame(peer, incoming.Length - 4))
                {
                    await _healed.Task.WaitAsync(stop);
                }

                await destination.WriteAsync(incoming, stop);
            }
        }

        async Task CopyResponsesAsync(Stream source, Hello peer)
        {
            while (true)
            {
                byte[] response = await ReadFrameAsync(source, stop);
                if (peer.Kind == ConnectionKind.Requests && _losesResponses(peer.From, member))
                {
                    _lost.TrySetResult();
                    if (!_closesConnections)
                    {
                        await new TaskCompletionSource().Task.WaitAsync(stop);
                    }

                    return;
                }

                await client.WriteAsync(response, stop);
            }
        }
    }

    private static async Task<byte[]> ReadFrameAsync(Stream stream, CancellationToken stop)
    {
        byte[] frame = new byte[4];
        await stream.ReadExactlyAsync(frame, stop);
        Array.Resize(ref frame, 4 + BitConverter.ToInt32(frame));
        await stream.ReadExactlyAsync(frame.AsMemory(4), stop);
        return frame;
    }
}
