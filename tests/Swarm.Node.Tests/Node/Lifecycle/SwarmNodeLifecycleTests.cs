// SPDX-License-Identifier: Apache-2.0
using Swarm.Agent;
using Swarm.Api;
using Swarm.Core;
using Swarm.Hosting.Internal;
using Swarm.Rpc;

namespace Swarm.Hosting.Tests;

/// <summary>Tests node startup, startup failures, shutdown and restarts.</summary>
public sealed class SwarmNodeLifecycleTests : IDisposable
{
    private readonly NodeWorld _world = new();
    private readonly SimulatedMachine _a;
    private readonly SimulatedMachine _b;

    public SwarmNodeLifecycleTests()
    {
        _a = _world.AddMachine("a");
        _b = _world.AddMachine("b");
    }

    public void Dispose() => _world.Dispose();

    [Fact]
    public void Start_PortInUse_LeavesNothingRunningOrKept() =>
        _world.Run(async () =>
        {
            SwarmNode first = await _world.StartAsync(_a);
            InMemoryNodeIdentityStore identity = _b.Directory.Identity;
            var tasks = new DisposalCountingStore();
            _b.Address = _a.Address;
            SwarmNode second = _world.Node(_b, tasks: tasks);

            SwarmException e = await Assert.ThrowsAsync<SwarmException>(() => second.StartAsync(TestContext.Current.CancellationToken));

            Assert.Contains(_a.Endpoint, e.Message, StringComparison.Ordinal);
            Assert.Null(identity.Load(null));
            Assert.Null(identity.LoadRoot());
            Assert.Equal(1, tasks.Disposals);
            await second.DisposeAsync();
            await second.DisposeAsync();
            Assert.Equal(1, tasks.Disposals);
        });

    [Fact]
    public void Stop_WhileStarting_EndsTheStart_AndLeavesNothingServing() =>
        _world.Run(async () =>
        {
            var asked = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            _a.Transport = transport => new HangingTransport(transport, asked);
            SwarmNode node = _world.Node(_a);
            _a.Transport = static transport => transport;
            Task start = node.StartAsync(TestContext.Current.CancellationToken);
            await asked.Task;

            await node.StopAsync();

            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => start);
            SwarmNode next = await _world.StartAsync(_a);
        });

    [Fact]
    public void Stop_BeforeStart_DisposesTheStore_AndTheNodeCannotStart() =>
        _world.Run(async () =>
        {
            var tasks = new DisposalCountingStore();
            SwarmNode node = _world.Node(_a, tasks: tasks);

            await node.StopAsync();

            Assert.Equal(1, tasks.Disposals);
            await Assert.ThrowsAsync<InvalidOperationException>(() => node.StartAsync(TestContext.Current.CancellationToken));
            await node.DisposeAsync();
        });

    [Fact]
    public void Start_Twice_IsRejected_AndTheFirstGoesOn() =>
        _world.Run(async () =>
        {
            SwarmNode node = await _world.StartAsync(_a);

            await Assert.ThrowsAsync<InvalidOperationException>(() => node.StartAsync(TestContext.Current.CancellationToken));

            Assert.NotNull(node.Manager);
        });

    [Fact]
    public void Start_ExpiredWorkerCertificate_StartsAndSaysWhatToDo() =>
        _world.Run(async () =>
        {
            ClusterCa ca = ClusterCa.Create(_world.Issuer, _world.Time.GetUtcNow());
            InMemoryNodeIdentityStore identity = _b.Directory.Identity;
            identity.Save(ca.IssueCredentials("worker", NodeRole.Worker, "cluster", TimeSpan.FromDays(90), _world.Time.GetUtcNow()));
            identity.SaveManagers([_a.Endpoint]);
            _b.ClockOffset = TimeSpan.FromDays(91);
            SwarmNode node = await _world.StartAsync(_b);

            Assert.False(node.Status.IsReady);
            string warning = Assert.Single(_world.Log, static l =>
                l.Contains("the certificate of node worker expired at 2026-04-01", StringComparison.Ordinal)
            );
            Assert.Contains("rejoin", warning, StringComparison.Ordinal);
        });

    [Fact]
    public void Restart_ManagerWithExpiredCertificate_IssuesItselfANewOne() =>
        _world.Run(async () =>
        {
            InMemoryNodeIdentityStore identity = _a.Directory.Identity;
            string id;
            await using (SwarmNode first = _world.Node(_a))
            {
                await first.StartAsync(TestContext.Current.CancellationToken);
                id = first.NodeId;
            }

            _a.ClockOffset = TimeSpan.FromDays(100);
            SwarmNode again = await _world.StartAsync(_a);

            Assert.Equal(id, again.NodeId);
            await _world.WaitUntilAsync(() => identity.Load(null)!.NotAfter > _a.Host.Time.GetUtcNow());
        });

    [Fact]
    public void Restart_WorkerWithoutJoinAddress_FindsTheManagerItKnew() =>
        _world.Run(async () =>
        {
            SwarmNode manager = await _world.StartAsync(_a);
            InMemoryNodeIdentityStore identity = _b.Directory.Identity;
            string id;
            await using (SwarmNode first = _world.Node(_b, NodeWorld.WorkerOf(manager)))
            {
                await first.StartAsync(TestContext.Current.CancellationToken);
                id = first.NodeId;
            }

            Assert.Equal([_a.Endpoint], identity.LoadManagers());
            SwarmNode again = await _world.StartAsync(_b);
            Assert.Equal(id, again.NodeId);
        });

    [Fact]
    public void Start_WorkerThatKnowsNoManager_SaysWhatToGive() =>
        _world.Run(async () =>
        {
            InMemoryNodeIdentityStore identity = _b.Directory.Identity;
            identity.Save(
                ClusterCa
                    .Create(_world.Issuer, _world.Time.GetUtcNow())
                    .IssueCredentials("worker", NodeRole.Worker, "cluster", TimeSpan.FromDays(90), _world.Time.GetUtcNow())
            );
            SwarmNode node = _world.Node(_b);

            SwarmException e = await Assert.ThrowsAsync<SwarmException>(() => node.StartAsync(TestContext.Current.CancellationToken));

            Assert.Contains("--join-addr", e.Message, StringComparison.Ordinal);
        });

    [Fact]
    public void Start_WithAManagerToken_IsRejected_AndKeepsNothing() =>
        _world.Run(async () =>
        {
            SwarmNode manager = await _world.StartAsync(_a);
            InMemoryNodeIdentityStore identity = _b.Directory.Identity;
            SwarmNode second = _world.Node(_b, options =>
            {
                NodeWorld.Join(manager, _a.Endpoint, NodeRole.Manager)(options);
                options.Addresses.Listen = new SwarmNodeOptions().Addresses.Listen;
            });

            SwarmException e = await Assert.ThrowsAsync<SwarmException>(() => second.StartAsync(TestContext.Current.CancellationToken));

            Assert.Contains("manager", e.Message, StringComparison.Ordinal);
            Assert.Null(identity.Load(null));
        });

    private sealed class HangingTransport(INodeTransport inner, TaskCompletionSource asked) : INodeTransport
    {
        public IRpcConnector CreateConnector(RpcTrust trust) => inner.CreateConnector(trust);

        public async Task<IAsyncDisposable> ServeAsync(
            RpcServerOptions options,
            NodeCredentialsSource credentials,
            CancellationToken cancellationToken
        )
        {
            asked.SetResult();
            var never = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            await using CancellationTokenRegistration registration = cancellationToken.Register(() =>
                never.TrySetCanceled(cancellationToken)
            );
            await never.Task;
            return await inner.ServeAsync(options, credentials, cancellationToken);
        }
    }

    private sealed class DisposalCountingStore : TaskStateStore
    {
        private readonly InMemoryTaskStateStore _inner = new();

        internal override ITaskBlobStore Blobs => _inner.Blobs;

        internal override Agent.Layers.ILayerDisk Layers => _inner.Layers;

        public int Disposals { get; private set; }

        internal override Task<IReadOnlyList<StoredTask>> LoadAsync(CancellationToken cancellationToken) =>
            _inner.LoadAsync(cancellationToken);

        internal override Task WriteAsync(IReadOnlyList<TaskStateWrite> writes, CancellationToken cancellationToken) =>
            _inner.WriteAsync(writes, cancellationToken);

        public override ValueTask DisposeAsync()
        {
            Disposals++;
            return _inner.DisposeAsync();
        }
    }
}
