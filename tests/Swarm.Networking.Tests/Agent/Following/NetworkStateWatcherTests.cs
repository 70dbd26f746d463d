// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Swarm.Testing;

namespace Swarm.Agent.Networking.Tests.Following;

public sealed class NetworkStateWatcherTests
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(2);
    private readonly SimulationLoop _loop = new(1);
    private readonly ScriptedManager _manager = new();
    private readonly List<ulong> _applied = [];
    private readonly Mailbox _mailbox;
    private readonly InMemoryHost _host;
    private readonly NetworkStateWatcher _follower;
    private string[] _stopping = [];

    public NetworkStateWatcherTests()
    {
        var issuer = new SimulatedCertificateIssuer(new SeededRandom(1));
        SimulatedHost machine = _loop.AddHost("machine");
        _mailbox = machine.Create("node");
        _follower = new NetworkStateWatcher(_mailbox.Time, RetryDelay) { GetStoppingTasks = () => _stopping };
        Mailbox rpc = machine.Create("rpc");
        _host = new InMemoryNetwork(new InMemoryNetworkOptions { Issuer = issuer }).AddHost("machine", rpc);
        var credentials = new NodeCredentialsSource(
            ClusterCa.Create(issuer, _loop.Now).IssueCredentials("node", NodeRole.Manager, "cluster", TimeSpan.FromDays(90), _loop.Now)
        );
        _host.Listen("manager", [Networks.BindService(_manager)], credentials, rpc, isLocal: true);
        _host.Listen("other-software", [], credentials, rpc, isLocal: true);
    }

    [Fact]
    public void Message_Applied_IsAcknowledgedAfterwards()
    {
        using var closed = new CancellationTokenSource();
        var gate = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Run("manager", closed.Token, _ => gate.Task);
        _loop.RunFor(TimeSpan.FromSeconds(10));
        Assert.Equal([1], _applied);
        Assert.Empty(_manager.Acknowledged);

        gate.SetResult();
        _loop.RunFor(TimeSpan.FromSeconds(10));
        Assert.Equal([1, 2, 3], _applied);
        Assert.Equal([1, 2, 3], _manager.Acknowledged);
        Assert.Equal(["session"], _manager.Sessions);
    }

    [Theory]
    [InlineData(StatusCode.Internal, 1)]
    [InlineData(StatusCode.Unavailable, 2)]
    public void Stream_Fails_IsOpenedAgainAfterTheDelay_OrSoonerAfterAChangeOfLeader(StatusCode failure, int earlyStreams)
    {
        using var closed = new CancellationTokenSource();
        _manager.FailsAt = 2;
        _manager.Failure = failure;
        Run("manager", closed.Token);
        _loop.RunFor(RetryDelay / 2);
        Assert.Equal(earlyStreams, _manager.Sessions.Count);
        _loop.RunFor(RetryDelay);

        Assert.Equal(["session", "session"], _manager.Sessions);
        Assert.Equal([1, 1, 2, 3], _applied);
    }

    [Fact]
    public void Apply_Throws_ReadsTheCompleteStateAgain()
    {
        using var closed = new CancellationTokenSource();
        Run("manager", closed.Token, _ => _applied.Count == 2 ? throw new InvalidOperationException("broken") : Task.CompletedTask);
        _loop.RunFor(2 * RetryDelay);

        Assert.Equal([1, 2, 1, 2, 3], _applied);
        Assert.Equal([1, 1, 2, 3], _manager.Acknowledged);
    }

    [Fact]
    public void StoppingTasks_AreReportedAtOnce_AndAgainInTheNextStream()
    {
        using var closed = new CancellationTokenSource();
        Run("manager", closed.Token);
        _loop.RunFor(TimeSpan.FromSeconds(1));
        Assert.Equal([""], _manager.Stopping);

        // The manager closes its stream after the report.
        _stopping = ["t1", "t2"];
        _mailbox.Post(() => _ = _follower.ReportStoppingTasksAsync());
        _loop.RunFor(2 * RetryDelay);

        Assert.Equal(["", "t1 t2", "t1 t2"], _manager.Stopping);
        Assert.Equal([1, 2, 3, 1, 2, 3], _manager.Acknowledged);
    }

    [Fact]
    public void StoppingTasks_ThousandAtTheSameTime_ShareTheirReports()
    {
        using var closed = new CancellationTokenSource();
        _manager.ReportsPerStream = int.MaxValue;
        Run("manager", closed.Token);
        _loop.RunFor(TimeSpan.FromSeconds(1));

        string[] tasks = [.. Enumerable.Range(0, 1000).Select(static i => $"t{i}")];
        for (int i = 1; i <= tasks.Length; i++)
        {
            string[] stopping = tasks[..i];
            _mailbox.Post(() =>
            {
                _stopping = stopping;
                _ = _follower.ReportStoppingTasksAsync();
            });
        }

        _loop.RunFor(TimeSpan.FromSeconds(1));
        Assert.Equal(["", "t0", string.Join(' ', tasks)], _manager.Stopping);
    }

    [Fact]
    public void Manager_WithoutThisService_StopsTheWatcher()
    {
        using var closed = new CancellationTokenSource();
        Task run = Run("other-software", closed.Token);

        Assert.True(_loop.RunUntil(() => run.IsCompletedSuccessfully, RetryDelay));
    }

    [Fact]
    public void Session_Ends_StopsTheWatcher()
    {
        using var closed = new CancellationTokenSource();
        Task run = Run("manager", closed.Token);
        _loop.RunFor(TimeSpan.FromSeconds(1));
        Assert.False(run.IsCompleted);
        _mailbox.Post(closed.Cancel);

        Assert.True(_loop.RunUntil(() => run.IsCompletedSuccessfully, TimeSpan.FromSeconds(1)));
        _loop.RunFor(10 * RetryDelay);
        Assert.Single(_manager.Sessions);
    }

    private Task Run(string manager, CancellationToken closed, Func<ulong, Task>? apply = null) =>
        _mailbox.RunAsync(() =>
            _follower.RunAsync(
                _host.CreateConnector(RpcTrust.Unverified).Connect(manager, SwarmRoleNames.Manager).Invoker,
                "session",
                (message, _) =>
                {
                    _applied.Add(message.Number);
                    return apply?.Invoke(message.Number) ?? Task.CompletedTask;
                },
                closed
            )
        );
}
