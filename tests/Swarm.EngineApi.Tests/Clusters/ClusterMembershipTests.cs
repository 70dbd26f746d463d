// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;
using Microsoft.Extensions.Time.Testing;
using Swarm.Api;
using Swarm.EngineApi.Clusters;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Tests.Support;
using Swarm.Hosting;
using Swarm.Manager;
using Swarm.Rpc;

namespace Swarm.EngineApi.Tests.Clusters;

/// <summary>Tests nodes that join slowly, and clusters with several managers.</summary>
public sealed class ClusterMembershipTests : IAsyncDisposable
{
    private readonly EngineKit _kit = new();

    public ValueTask DisposeAsync() => _kit.DisposeAsync();

    [Fact]
    public async Task Join_TakesTooLong_ContinuesInTheBackground()
    {
        EngineApp manager = await _kit.StartManagerAsync();
        EngineApp worker = await _kit.StartAsync("node2", configure: WithoutPatience);

        EngineResponse response = await worker.JoinAsync(await manager.GetTokenAsync("Worker"));

        Assert.Equal((503, ClusterMembership.JoinTimedOut), (response.Status, response.Error));
        await Eventually.TrueAsync("the node is a worker", async () => await worker.GetStateAsync() == "active/worker");
    }

    [Fact]
    public async Task Leave_WhileTheNodeJoins_CancelsTheJoin()
    {
        // Nothing is listening at the address. The clock is frozen, so the node never gives up.
        EngineApp app = await _kit.StartAsync(configure: WithoutPatience, time: new FakeTimeProvider());
        string token = ClusterCa.Create(TestIssuer.Instance, DateTimeOffset.UtcNow).CreateToken().Text;
        Assert.Equal(ClusterMembership.JoinTimedOut, (await app.JoinAsync(token, "10.0.0.9:2377")).Error);
        Assert.Equal(ClusterMembership.AlreadyInSwarm, (await app.InitAsync()).Error);

        EngineResponse response = await app.LeaveAsync();

        Assert.Equal((200, SwarmNodeState.NoCluster), (response.Status, app.Node.Status.State));
        Assert.Equal(ClusterMembership.NotInSwarm, (await app.LeaveAsync()).Error);
    }

    [Fact]
    [Level(TestLevel.Long)]
    public async Task Leave_JoinEndsAsManagerBeforeItIsCanceled_NeedsForce()
    {
        EngineApp first = await _kit.StartManagerAsync();
        EngineApp second = await _kit.StartAsync("node2");
        var options = new HoldingOptions();
        using var membership = new ClusterMembership(
            new ClusterAccess(second.Node, TimeProvider.System),
            options,
            NullLogger<ClusterMembership>.Instance
        );
        var join = new DockerJoinRequest
        {
            ListenAddr = $"10.0.0.{second.Place.Number}:2377",
            RemoteAddrs = ["10.0.0.1:2377"],
            JoinToken = await first.GetTokenAsync("Manager"),
        };
        EngineApiException late = await Assert.ThrowsAsync<EngineApiException>(() =>
            options.Start(() => membership.JoinAsync(join, TestContext.Current.CancellationToken))
        );
        Assert.Equal(ClusterMembership.JoinTimedOut, late.Message);
        await options.Joined.WaitAsync(TestLimits.Hang, TestContext.Current.CancellationToken);

        Task leaving = membership.LeaveAsync(force: false, TestContext.Current.CancellationToken);
        options.Continue();

        EngineApiException error = await Assert.ThrowsAsync<EngineApiException>(() => leaving);
        Assert.StartsWith(
            "You are attempting to leave the swarm on a node that is participating as a manager.",
            error.Message,
            StringComparison.Ordinal
        );
        Assert.Equal(SwarmNodeState.Manager, second.Node.Status.State);
    }

    [Fact]
    public async Task Init_ClientDisconnectsWhileAnEarlierRequestRuns_NeverCreatesACluster()
    {
        EngineApp app = await _kit.StartAsync(time: new FakeTimeProvider());
        using var membership = new ClusterMembership(
            new ClusterAccess(app.Node, TimeProvider.System),
            Options.Create(new DockerEngineApiOptions { JoinTimeout = TestLimits.Hang }),
            NullLogger<ClusterMembership>.Instance
        );
        var join = new DockerJoinRequest
        {
            ListenAddr = "10.0.0.1:2377",
            RemoteAddrs = ["10.0.0.9:2377"],
            JoinToken = ClusterCa.Create(TestIssuer.Instance, DateTimeOffset.UtcNow).CreateToken().Text,
        };
        Task joining = membership.JoinAsync(join, TestContext.Current.CancellationToken);
        using var client = new CancellationTokenSource();
        Task creating = membership.CreateAsync(new DockerInitRequest { ListenAddr = "10.0.0.1:2377" }, client.Token);

        await client.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => creating);
        await app.Node.StopAsync();
        await joining.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
    }

    [Fact]
    public async Task Join_TokenWasReplaced_NamesTheDockerCommandThatShowsTheToken()
    {
        EngineApp manager = await _kit.StartManagerAsync();
        EngineApp worker = await _kit.StartAsync("node2");
        string root = (await manager.GetAsync("/swarm")).Json.GetProperty("TLSInfo").GetProperty("TrustRoot").GetString()!;

        EngineResponse response = await worker.JoinAsync(JoinToken.Create(ByteString.CopyFromUtf8(root), new byte[16]).Text);

        Assert.EndsWith("Get the current token from 'docker swarm join-token worker'", response.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Join_NoManagerInTheRequest_IsRejected()
    {
        EngineApp app = await _kit.StartAsync();

        EngineResponse response = await app.PostAsync("/swarm/join", """{"ListenAddr":"0.0.0.0:2377","JoinToken":"x"}""");

        Assert.Equal((400, "at least 1 RemoteAddr is required to join"), (response.Status, response.Error));
    }

    [Fact]
    [Level(TestLevel.Long)]
    public async Task Leave_OneOfTwoManagersWithForce_TheOtherKeepsItsMajority()
    {
        (EngineApp first, EngineApp second) = await StartManagersAsync();
        Assert.Contains("Removing this node leaves 1 managers out of 2.", (await second.LeaveAsync()).Error, StringComparison.Ordinal);

        Assert.Equal(200, (await second.LeaveAsync("?force=1")).Status);

        await Eventually.TrueAsync(() => first.Node.Manager?.ManagerStatuses.Members.Count == 1);
        Assert.Equal(200, (await first.GetAsync("/swarm")).Status);
    }

    [Theory]
    [InlineData("Worker")]
    [InlineData("Manager")]
    [Level(TestLevel.Long)]
    public async Task Leave_WithALastCopy_NamesIt_AndForceStillKeepsTheQuorum(string role)
    {
        EngineApp first = await _kit.StartAsync("node1");
        EngineApp second = await _kit.StartAsync("node2");
        Assert.Equal(200, (await first.InitAsync()).Status);
        Assert.Equal(200, (await second.JoinAsync(await first.GetTokenAsync(role))).Status);
        string id = second.Node.NodeId;
        await Eventually.TrueAsync(() => first.Node.Manager!.ManagerStatuses.Members.Count == (role == "Manager" ? 2 : 1));
        var location = new Api.Ext.DataLocation
        {
            Service = "db",
            Source = "rows",
            Volume = "rows",
            NodeId = id,
        };
        await first.Node.Manager!.Writer.SubmitAsync("data", tx => Manager.DataLocationController.Write(tx, "data/db/1/rows", location));

        Assert.Contains("only copy of volume rows", (await second.LeaveAsync()).Error, StringComparison.Ordinal);
        Assert.Equal(200, (await second.LeaveAsync("?force=1")).Status);

        await Eventually.TrueAsync(() => first.Node.Manager?.ManagerStatuses.Members.Count == 1);
        Assert.Contains(
            "only copy of volume rows",
            (await first.SendAsync(HttpMethod.Delete, $"/nodes/{id}")).Error,
            StringComparison.Ordinal
        );
        Assert.Equal(200, (await first.SendAsync(HttpMethod.Delete, $"/nodes/{id}?force=1")).Status);
    }

    [Fact]
    [Level(TestLevel.Long)]
    public async Task Init_ForceNewCluster_AfterTheLossOfTheOtherManager_ContinuesAlone()
    {
        (EngineApp first, EngineApp second) = await StartManagersAsync();
        string cluster = first.Node.ClusterId;
        await second.Node.StopAsync();

        EngineResponse response = await first.InitAsync(",\"ForceNewCluster\":true");

        Assert.Equal((200, first.Node.NodeId), (response.Status, response.Json.GetString()));
        await Eventually.TrueAsync(() => first.Node.Manager?.ManagerStatuses.Members.Count == 1);
        Assert.Equal((200, cluster), ((await first.GetAsync("/swarm")).Status, first.Node.ClusterId));
    }

    [Theory]
    [InlineData(2, 0, "participating as a manager. Removing this node leaves 1 managers out of 2. Without")]
    [InlineData(3, 0, "participating as a manager. The only way to restore a swarm that has lost consensus is")]
    [InlineData(3, 2, "participating as a manager. Removing this node leaves 2 managers out of 5. Without")]
    public void DescribeLeaveImpact_SeveralManagers_SaysWhetherTheMajorityIsLost(int reachable, int unreachable, string words)
    {
        ManagerMember[] members =
        [
            .. Enumerable
                .Range(0, reachable + unreachable)
                .Select(i => new ManagerMember(
                    $"n{i}",
                    $"10.0.0.{i}:2377",
                    i == 0,
                    i < reachable ? RaftMemberStatus.Types.Reachability.Reachable : RaftMemberStatus.Types.Reachability.Unreachable
                )),
        ];

        Assert.Contains(words, ClusterMembership.DescribeLeaveImpact(members), StringComparison.Ordinal);
    }

    [Fact]
    public void DescribeLeaveImpact_ManagerPartDoesNotRun_WarnsAboutTheConsensus() =>
        Assert.Contains(
            "Doing so may lose the consensus of your cluster.",
            ClusterMembership.DescribeLeaveImpact(null),
            StringComparison.Ordinal
        );

    private static void WithoutPatience(IServiceCollection services) =>
        services.Configure<DockerEngineApiOptions>(static o => o.JoinTimeout = TimeSpan.Zero);

    private async Task<(EngineApp First, EngineApp Second)> StartManagersAsync()
    {
        EngineApp first = await _kit.StartManagerAsync();
        EngineApp second = await _kit.StartAsync("node2");
        Assert.Equal(200, (await second.JoinAsync(await first.GetTokenAsync("Manager"))).Status);
        await Eventually.TrueAsync(() =>
            first.Node.Manager!.ManagerStatuses.Members.Count(IsReachable) == 2
            && second.Node.Manager?.ManagerStatuses.Members.Count(IsReachable) == 2
        );
        return (first, second);
    }

    private static bool IsReachable(ManagerMember member) => member.Reachability == RaftMemberStatus.Types.Reachability.Reachable;

    /// <summary>
    /// Pauses a join after the node has entered the cluster but before the join completes, which is when the join reads the timeout.
    /// </summary>
    private sealed class HoldingOptions : IOptions<DockerEngineApiOptions>
    {
        private readonly TaskCompletionSource _joined = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private readonly TaskCompletionSource _continue = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private int _startingThread;

        /// <summary>Gets a task that completes when the node has entered the cluster.</summary>
        public Task Joined => _joined.Task;

        public DockerEngineApiOptions Value
        {
            get
            {
                if (Environment.CurrentManagedThreadId != _startingThread)
                {
                    _joined.TrySetResult();
                    _continue.Task.Wait(TestLimits.Hang);
                }

                return new DockerEngineApiOptions { JoinTimeout = TimeSpan.Zero };
            }
        }

        /// <summary>Starts the join. The join also reads the timeout when it starts, and that read must not block.</summary>
        public Task Start(Func<Task> join)
        {
            _startingThread = Environment.CurrentManagedThreadId;
            Task joining = join();
            _startingThread = 0;
            return joining;
        }

        public void Continue() => _continue.TrySetResult();
    }
}
