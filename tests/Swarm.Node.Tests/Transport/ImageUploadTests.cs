// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Swarm.Runtime;
using Swarm.Runtime.Internal;

namespace Swarm.Hosting.Tests;

/// <summary>Tests image uploads to three managers and a worker, none of which has a task.</summary>
public sealed class ImageUploadTests : IDisposable
{
    private const int ArchiveBytes = 2 << 20;

    private readonly ClaimWorld _world = new();
    private readonly List<SlowImages> _executors = [];

    public ImageUploadTests()
    {
        _world.Application = node =>
            node.UseExecutor(_ =>
            {
                _executors.Add(new SlowImages());
                return _executors[^1];
            });
        _world.Start(hosts: 4);
    }

    private int LeaderIndex => _world.Machines.IndexOf(_world.Leader);

    private SimulatedMachine Follower => _world.Machines[(LeaderIndex + 1) % 3];

    public void Dispose() => _world.Dispose();

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Load_LeaderChangesInTheMiddle_Continues(bool callsLeader)
    {
        SimulatedMachine leader = _world.Leader;
        int host = (_world.Machines.IndexOf(leader) + (callsLeader ? 0 : 1)) % 3;
        Task<List<NodeImagesResult>> load = BeginLoad(host);

        leader.Node.Manager!.Consensus.StepDown();
        _world.RunFor(20);
        Assert.False(leader.Node.Manager.Writer.IsLeading);
        Assert.False(load.IsCompleted);
        _executors.ForEach(static executor => executor.Resume.SetResult());

        Assert.Equal(["", "", "", ""], _world.Await(load).Select(static result => result.Error));
        Assert.All(_executors, static executor => Assert.Equal((1, ArchiveBytes), (executor.Loads, executor.ReceivedBytes)));
    }

    [Fact]
    public void Load_LeaderCrashesInTheMiddle_FailsOnlyOnItsNode()
    {
        SimulatedMachine leader = _world.Leader;
        string leaderId = leader.Node.NodeId!;
        int index = _world.Machines.IndexOf(leader);
        Task<List<NodeImagesResult>> load = BeginLoad((index + 1) % 3, [.. _world.Machines.Take(3).Select(static m => m.Node.NodeId!)]);

        _world.Kill(leader);
        _world.RunFor(20);
        _executors.ForEach(static executor => executor.Resume.SetResult());

        Assert.Equal(leaderId, Assert.Single(_world.Await(load), static result => result.Error.Length > 0).NodeId);
        Assert.Equal(2, _executors.Count(static executor => executor is { Loads: 1, ReceivedBytes: ArchiveBytes }));
    }

    [Fact]
    public void Load_StartsDuringAnElection_WaitsForTheLeader()
    {
        SimulatedMachine leader = _world.Leader;
        string[] others = [.. _world.Machines.Where(m => m != leader).Select(static m => m.Node.NodeId!)];
        int host = (_world.Machines.IndexOf(leader) + 1) % 3;
        _world.Kill(leader, silently: true);

        Task<List<NodeImagesResult>> load = BeginLoad(host, others);
        _executors.ForEach(static executor => executor.Resume.SetResult());

        Assert.Equal(["", "", ""], _world.Await(load).Select(static result => result.Error));
    }

    [Fact]
    public void Remove_FollowerHasMissedTheRevocation_ReachesNoNode()
    {
        SwarmClient client = Connect(CreateClient());
        _world.RunFor(1);
        Assert.Equal(4, _world.Await(Begin(() => client.Images.RemoveAsync("web"))).Count);
        CutOffFollower();
        _world.Call(LeaderIndex, static c => c.Node.Client.Clients.RevokeAsync("alice"));

        Task<List<NodeImagesResult>> removal = Begin(() => client.Images.RemoveAsync("web"));
        _world.RunFor(0.5);
        _world.Network.Heal();

        Assert.Equal(SwarmErrorCode.PermissionDenied, Assert.Throws<SwarmException>(() => _world.Await(removal)).Code);
        _world.RunFor(10);
        Assert.All(_executors, static executor => Assert.Equal(1, executor.Removals));
    }

    [Fact]
    public void Load_FollowerHasMissedTheNewClient_WaitsUntilItHasCaughtUp()
    {
        _executors.ForEach(static executor => executor.Resume.SetResult());
        CutOffFollower();
        SwarmClient client = Connect(CreateClient());

        Task<List<NodeImagesResult>> load = Begin(() => client.Images.LoadAsync(new MemoryStream(new byte[1024])));
        _world.RunFor(0.5);
        _world.Network.Heal();

        Assert.Equal(["", "", "", ""], _world.Await(load).Select(static result => result.Error));
    }

    [Fact]
    public void NewClient_FollowerStaysCutOff_IsUnavailableAndNotRevoked()
    {
        CutOffFollower();
        SwarmClient client = Connect(CreateClient());

        Task load = Begin(() => client.Images.LoadAsync(new MemoryStream(new byte[1024])));
        Task tunnel = _world.Begin(LeaderIndex, _ => client.Tasks.ConnectAsync("task", 80));

        Assert.Equal(SwarmErrorCode.Unavailable, Assert.Throws<SwarmException>(() => _world.Await(load)).Code);
        Assert.Equal(SwarmErrorCode.Unavailable, Assert.Throws<SwarmException>(() => _world.Await(tunnel)).Code);
    }

    private void CutOffFollower()
    {
        foreach (SimulatedMachine other in _world.Machines.Take(3).Where(machine => machine != Follower))
        {
            _world.Network.Cut(Follower.Name, other.Name);
        }
    }

    private ClientCredentials CreateClient()
    {
        CertificateKeyPair key = _world.Issuer.CreateRequest();
        var request = new CreateClientRequest { Name = "alice", Csr = key.CertificatePem };
        CreateClientResponse created = _world.Call(LeaderIndex, async c =>
            await new Clients.ClientsClient(c.Node.Client.Invoker).CreateAsync(request)
        );
        return ClientCredentials.Create(_world.Issuer, new CertificateKeyPair(created.Certificate, key.KeyPem), created.RootCertificate);
    }

    private SwarmClient Connect(ClientCredentials credentials)
    {
        IRpcConnector connector = _world
            .AddExternalHost("laptop", _world.Leader.Host.Create("laptop"))
            .CreateConnector(RpcTrust.Client(credentials));
        return new SwarmClient(connector.Connect(Follower.Endpoint, SwarmRoleNames.Manager).Invoker, _world.Leader.Host.Time);
    }

    private Task<List<NodeImagesResult>> Begin(Func<IAsyncEnumerable<NodeImagesResult>> call) => _world.Begin(LeaderIndex, async _ =>
        {
            List<NodeImagesResult> results = [];
            await foreach (NodeImagesResult result in call())
            {
                results.Add(result);
            }

            return results;
        });

    private Task<List<NodeImagesResult>> BeginLoad(int host, string[]? nodeIds = null)
    {
        Task<List<NodeImagesResult>> load = _world.Begin(host, async c =>
        {
            List<NodeImagesResult> results = [];
            await foreach (NodeImagesResult result in c.Node.Client.Images.LoadAsync(new MemoryStream(new byte[ArchiveBytes]), nodeIds))
            {
                results.Add(result);
            }

            return results;
        });
        _world.Until(() => load.IsCompleted || _executors.Sum(static executor => executor.Loads) == (nodeIds?.Length ?? 4));
        return load;
    }

    /// <summary>Reads nothing until the test resumes it, so that most of the archive is still in transit.</summary>
    private sealed class SlowImages() : ExecutorBase(RuntimePlugins.Docker), INodeImages
    {
        public override INodeImages Images => this;

        public TaskCompletionSource Resume { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public int Loads { get; private set; }

        public int Removals { get; private set; }

        public int ReceivedBytes { get; private set; }

        public async Task<IReadOnlyList<NodeImage>> LoadAsync(Stream archive, CancellationToken cancellationToken)
        {
            Loads++;
            await Resume.Task;
            Memory<byte> buffer = new byte[64 * 1024];
            while (await archive.ReadAsync(buffer, cancellationToken) is > 0 and int count)
            {
                ReceivedBytes += count;
            }

            // HttpClient disposes the content that it sends.
            await archive.DisposeAsync();
            return [];
        }

        public Task<IReadOnlyList<NodeImage>> ListAsync(string? name, bool withLayers, CancellationToken cancellationToken) =>
            throw new NotSupportedException();

        public Task<IReadOnlyList<NodeImage>> RemoveAsync(string name, bool force, CancellationToken cancellationToken)
        {
            Removals++;
            return Task.FromResult<IReadOnlyList<NodeImage>>([]);
        }

        public override Task ReconcileAsync(IReadOnlyCollection<string> knownTaskIds, CancellationToken cancellationToken = default) =>
            Task.CompletedTask;

        protected override ITaskController CreateControllerCore(ClusterTask task, ITaskDependencies dependencies) =>
            throw new NotSupportedException();
    }
}
