// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Hosting.Internal;
using Swarm.Rpc;

namespace Swarm.Hosting.Tests;

/// <summary>Tests a declared cluster: one node creates it, the others wait and join, and there is never a second cluster.</summary>
public sealed class DeclaredClusterTests : IDisposable
{
    private readonly NodeKit _kit = new();
    private readonly TemporaryDirectory _temporary = new();
    private readonly JoinFile _token;

    public DeclaredClusterTests() => _token = new JoinFile(_temporary.At("cluster.join"));

    public void Dispose()
    {
        _kit.Dispose();
        _temporary.Dispose();
    }

    [Fact]
    public async Task Others_StartedFirst_WaitForTheNamedNode_AndJoinIt()
    {
        await using SwarmNode second = Declared("b", new InMemoryNodeIdentityStore());
        Task joining = second.StartAsync(TestContext.Current.CancellationToken);
        await _kit.LineAsync($"waiting for the cluster that node 'a' creates: there is no join token in {_token.FullPath} yet");
        await using SwarmNode first = Declared("a", new InMemoryNodeIdentityStore());
        await first.StartAsync(TestContext.Current.CancellationToken);

        await _kit.AdvanceUntilAsync(joining);

        Assert.Equal(first.ClusterId, second.ClusterId);
        Assert.Equal((NodeRole.Manager, NodeRole.Worker), (first.Role, second.Role));
        Assert.Null(second.Manager);
    }

    [Fact]
    public async Task Other_WithTheTokenInItsOptions_Joins()
    {
        await using SwarmNode first = _kit.Node("a", new InMemoryNodeIdentityStore(), Options());
        await first.StartAsync(TestContext.Current.CancellationToken);
        SwarmNodeOptions options = Options();
        options.JoinToken = NodeKit.WorkerToken(first);
        await using SwarmNode second = _kit.Node(
            "b",
            new InMemoryNodeIdentityStore(),
            options,
            discovery: new StaticManagerDiscovery(NodeKit.ManagerAddress)
        );

        await second.StartAsync(TestContext.Current.CancellationToken);

        Assert.Equal((first.ClusterId, NodeRole.Worker), (second.ClusterId, second.Role));
    }

    [Fact]
    public async Task Other_WhoseProviderHasNoTokenYet_AsksAgainAndJoins()
    {
        await using SwarmNode first = _kit.Node("a", new InMemoryNodeIdentityStore(), Options());
        await first.StartAsync(TestContext.Current.CancellationToken);
        var vault = new LateTokens(NodeKit.WorkerToken(first), nulls: 2);
        await using SwarmNode second = _kit.Node(
            "b",
            new InMemoryNodeIdentityStore(),
            Options(),
            tokens: vault,
            discovery: new StaticManagerDiscovery(NodeKit.ManagerAddress)
        );
        Task joining = second.StartAsync(TestContext.Current.CancellationToken);
        await _kit.LineAsync("waiting for the cluster that node 'a' creates: there is no join token yet");

        await _kit.AdvanceUntilAsync(joining);

        Assert.Equal((first.ClusterId, NodeRole.Worker), (second.ClusterId, second.Role));
        Assert.True(vault.Asked > 2, $"asked {vault.Asked} times");
    }

    [Fact]
    public async Task First_StartedAgain_IsTheSameCluster_AndPublishesItsNewToken()
    {
        var identity = new InMemoryNodeIdentityStore();
        string cluster;
        await using (SwarmNode first = Declared("a", identity))
        {
            await first.StartAsync(TestContext.Current.CancellationToken);
            cluster = first.ClusterId;
        }

        await using SwarmNode again = Declared("a", identity);
        await again.StartAsync(TestContext.Current.CancellationToken);

        Assert.Equal(cluster, again.ClusterId);
        Assert.Equal(NodeKit.WorkerToken(again), await _token.GetTokenAsync(TestContext.Current.CancellationToken));
    }

    [Fact]
    public async Task First_WithStateLost_IsRejected_ByTheTokenThatIsThere()
    {
        await using (SwarmNode first = Declared("a", new InMemoryNodeIdentityStore()))
        {
            await first.StartAsync(TestContext.Current.CancellationToken);
        }

        var lost = new InMemoryNodeIdentityStore();
        await using SwarmNode again = Declared("a", lost);
        SwarmException e = await Assert.ThrowsAsync<SwarmException>(() => again.StartAsync(TestContext.Current.CancellationToken));

        Assert.Equal(SwarmErrorCode.FailedPrecondition, e.Code);
        Assert.Contains(_token.FullPath, e.Message, StringComparison.Ordinal);
        Assert.Contains("does not create a second cluster", e.Message, StringComparison.Ordinal);
        Assert.Null(lost.Load(null));
    }

    [Fact]
    public async Task First_WithStateDirectoryRemoved_IsRejected_ByTheMarkBesideIt()
    {
        string state = _temporary.At("state");
        using (var directory = new NodeStateDirectory(state, _kit.Issuer))
        {
            await using SwarmNode first = _kit.Node("a", directory, Options(), tokens: _token);
            await first.StartAsync(TestContext.Current.CancellationToken);
        }

        Directory.Delete(state, recursive: true);
        using var empty = new NodeStateDirectory(state, _kit.Issuer);
        await using SwarmNode again = _kit.Node("a", empty, Options(), tokens: _token);
        SwarmException e = await Assert.ThrowsAsync<SwarmException>(() => again.StartAsync(TestContext.Current.CancellationToken));

        Assert.Contains($"delete {state}.cluster and the join token ({_token.FullPath})", e.Message, StringComparison.Ordinal);
        File.Delete($"{state}.cluster");
        File.Delete(_token.FullPath);
        await using SwarmNode fresh = _kit.Node("a", empty, Options(), tokens: _token);
        await fresh.StartAsync(TestContext.Current.CancellationToken);
    }

    [Fact]
    public async Task First_WithStateLost_IsRejected_WhileAManagerAnswers()
    {
        await using SwarmNode running = _kit.Node("old", new InMemoryNodeIdentityStore(), NodeKit.Manager());
        await running.StartAsync(TestContext.Current.CancellationToken);
        SwarmNodeOptions options = Options();
        options.Listen = "10.0.0.9:4242";
        await using SwarmNode second = _kit.Node(
            "a",
            new InMemoryNodeIdentityStore(),
            options,
            discovery: new StaticManagerDiscovery(NodeKit.ManagerAddress)
        );

        SwarmException e = await Assert.ThrowsAsync<SwarmException>(() => second.StartAsync(TestContext.Current.CancellationToken));

        Assert.Contains($"a manager responds at {NodeKit.ManagerAddress}", e.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task First_WithStateLost_JoinsAManagerThatRuns()
    {
        await using SwarmNode running = _kit.Node("other", new InMemoryNodeIdentityStore(), NodeKit.Manager());
        await running.StartAsync(TestContext.Current.CancellationToken);
        SwarmNodeOptions options = Options();
        (options.Listen, options.JoinToken) = ("10.0.0.9:4242", NodeKit.WorkerToken(running));
        await using SwarmNode first = _kit.Node(
            "a",
            new InMemoryNodeIdentityStore(),
            options,
            discovery: new StaticManagerDiscovery(NodeKit.ManagerAddress)
        );

        await first.StartAsync(TestContext.Current.CancellationToken);

        Assert.Equal((running.ClusterId, NodeRole.Worker), (first.ClusterId, first.Role));
    }

    [Fact]
    public async Task TwoFirstNodes_AtTheSameInstant_MakeOneCluster()
    {
        // Each node has its own directory and address. So only the shared token can prevent two clusters.
        SwarmNode[] nodes =
        [
            .. new[] { "10.0.0.1:4242", "10.0.0.2:4242" }.Select(address =>
            {
                SwarmNodeOptions options = Options();
                options.Listen = address;
                return _kit.Node("a", new InMemoryNodeIdentityStore(), options, tokens: _token, host: $"host {address}");
            }),
        ];
        var failures = new List<SwarmException>();
        Task[] starts = [.. nodes.Select(n => n.StartAsync(TestContext.Current.CancellationToken))];
        foreach (Task start in starts)
        {
            try
            {
                await start;
            }
            catch (SwarmException e)
            {
                failures.Add(e);
            }
        }

        SwarmException rejected = Assert.Single(failures);
        Assert.Equal(SwarmErrorCode.FailedPrecondition, rejected.Code);
        SwarmNode leads = Assert.Single(nodes, n => n.Status.Phase == SwarmNodePhase.Running);
        Assert.Equal(NodeKit.WorkerToken(leads), await _token.GetTokenAsync(TestContext.Current.CancellationToken));
        foreach (SwarmNode node in nodes)
        {
            await node.DisposeAsync();
        }
    }

    [Fact]
    public void TwoNodes_OnOneStateDirectory_TheSecondIsRejected()
    {
        using var first = new NodeStateDirectory(_temporary.At("state"), _kit.Issuer);

        SwarmException e = Assert.Throws<SwarmException>(() => new NodeStateDirectory(_temporary.At("state"), _kit.Issuer));

        Assert.Contains("in use by another node", e.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task NodeThatMadeACluster_WhileAnotherIsDeclaredNow_IsRejected()
    {
        var identity = new InMemoryNodeIdentityStore();
        await using (SwarmNode first = Declared("a", identity))
        {
            await first.StartAsync(TestContext.Current.CancellationToken);
        }

        SwarmNodeOptions options = Options();
        options.FirstNode = "b";
        await using SwarmNode again = _kit.Node("a", identity, options);
        SwarmException e = await Assert.ThrowsAsync<SwarmException>(() => again.StartAsync(TestContext.Current.CancellationToken));

        Assert.Contains("would lead to two clusters", e.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Other_WithoutACluster_GivesUpAfterItsTime_AndSaysWhatItWaitedFor()
    {
        SwarmNodeOptions options = Options();
        options.ClusterTimeout = TimeSpan.FromSeconds(10);
        await using SwarmNode second = _kit.Node(
            "b",
            new InMemoryNodeIdentityStore(),
            options,
            tokens: _token,
            discovery: new StaticManagerDiscovery(NodeKit.ManagerAddress)
        );

        SwarmException e = await Assert.ThrowsAsync<SwarmException>(() =>
            _kit.AdvanceUntilAsync(second.StartAsync(TestContext.Current.CancellationToken))
        );

        Assert.Equal(SwarmErrorCode.DeadlineExceeded, e.Code);
        Assert.Equal($"node 'b' waited 10 s for the cluster of node 'a': there is no join token in {_token.FullPath} yet", e.Message);
    }

    [Theory]
    [InlineData(false, "this node has no source for the join token. Set SwarmNodeOptions.JoinFile")]
    [InlineData(true, "this node has no source for the addresses of the managers. Set SwarmNodeOptions.JoinFile")]
    public async Task Other_WithoutASource_FailsAtOnce(bool hasToken, string message)
    {
        await using SwarmNode second = _kit.Node("b", new InMemoryNodeIdentityStore(), Options(), tokens: hasToken ? _token : null);

        // The clock does not advance, so the node cannot have waited.
        SwarmException e = await Assert.ThrowsAsync<SwarmException>(() => second.StartAsync(TestContext.Current.CancellationToken));

        Assert.Equal(SwarmErrorCode.InvalidArgument, e.Code);
        Assert.StartsWith(message, e.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("file")]
    [InlineData("DNS")]
    public async Task Other_WithoutAManagerYet_SaysWhereItLooks(string way)
    {
        string list = _temporary.At("managers");
        IManagerDiscovery discovery =
            way == "file"
                ? new JoinFile(list)
                : new DnsManagerDiscovery("app-0.app", 4242, (_, _) => Task.FromResult<System.Net.IPAddress[]>([]));
        SwarmNodeOptions options = Options();
        options.JoinToken = ClusterCa.Create(_kit.Issuer, _kit.Time.GetUtcNow()).CreateToken().Text;
        await using SwarmNode second = _kit.Node("b", new InMemoryNodeIdentityStore(), options, discovery: discovery);
        Task joining = second.StartAsync(TestContext.Current.CancellationToken);

        await _kit.LineAsync(way == "file" ? $"there is no manager in {list} yet" : "the DNS name app-0.app has no address yet");

        await second.StopAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => joining);
    }

    [Fact]
    public async Task Token_ReplacedByTheOperator_IsPublishedAgain()
    {
        await using SwarmNode first = Declared("a", new InMemoryNodeIdentityStore());
        await first.StartAsync(TestContext.Current.CancellationToken);
        string before = NodeKit.WorkerToken(first);
        Cluster cluster = await first.Client.Clusters.ResolveAsync(SwarmDefaults.ClusterName, TestContext.Current.CancellationToken);

        await first.Client.Clusters.UpdateAsync(
            cluster.Id,
            _ => { },
            new KeyRotation { WorkerJoinToken = true },
            TestContext.Current.CancellationToken
        );

        Assert.NotEqual(before, NodeKit.WorkerToken(first));
        await Eventually.TrueAsync(() => File.ReadAllText(_token.FullPath).Contains(NodeKit.WorkerToken(first), StringComparison.Ordinal));
    }

    [Fact]
    public async Task PublisherWithAnUnexpectedError_IsLogged_AndTheNodeStopsCompletely()
    {
        SwarmNode first = _kit.Node("a", new InMemoryNodeIdentityStore(), Options(), tokens: new UnreliableStore());
        await first.StartAsync(TestContext.Current.CancellationToken);
        await _kit.LineAsync("cannot publish the join token, so other nodes may not be able to join: the store is closed");

        await first.DisposeAsync();

        await using SwarmNode next = _kit.Node("a", new InMemoryNodeIdentityStore(), NodeKit.Manager());
        await next.StartAsync(TestContext.Current.CancellationToken);
    }

    // Simulates a secret store whose client fails with its own exceptions. The first call succeeds, because the cluster needs it.
    private sealed class UnreliableStore : IJoinTokenProvider, IJoinTokenPublisher
    {
        private int _calls;

        public ValueTask<string?> GetTokenAsync(CancellationToken cancellationToken = default) => new((string?)null);

        public ValueTask PublishAsync(string token, IReadOnlyList<string> managers, CancellationToken cancellationToken = default) =>
            ++_calls == 1 ? ValueTask.CompletedTask : throw new InvalidOperationException("the store is closed");
    }

    // Simulates a secret store that receives the token later. One node calls it, in its mailbox.
    private sealed class LateTokens(string token, int nulls) : IJoinTokenProvider
    {
        public int Asked { get; private set; }

        public ValueTask<string?> GetTokenAsync(CancellationToken cancellationToken = default) => new(++Asked > nulls ? token : null);
    }

    private static SwarmNodeOptions Options() => new() { Listen = NodeKit.ManagerAddress, FirstNode = "a" };

    private SwarmNode Declared(string name, INodeIdentityStore identity) =>
        _kit.Node(name, identity, Options(), tokens: _token, discovery: new StaticManagerDiscovery(NodeKit.ManagerAddress));
}
