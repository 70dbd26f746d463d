// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Manager.Internal;
using Swarm.Raft.Storage;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Swarm.Store;
using Swarm.Testing;

namespace Swarm.Manager.Tests.Consensus;

/// <summary>Tests a complete manager whose log is on a simulated disk.</summary>
public sealed class ManagerWithDiskTests
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);
    private readonly SimulationLoop _loop = new(1);
    private readonly SimulatedDisk _files = new(1);
    private readonly SimulatedHost _host;
    private readonly ManagerDisk _disk;
    private readonly StoreWriter _writer;
    private readonly Mailbox _mailbox;
    private readonly CallInvoker _local;

    public ManagerWithDiskTests()
    {
        _host = _loop.AddHost("manager");
        _mailbox = _host.Create("rpc");
        var issuer = new SimulatedCertificateIssuer(_loop.ForkRandom());
        var ids = new SeededIdGenerator(_loop.ForkRandom());
        ClusterBootstrap bootstrap = ClusterBootstrap.Create(issuer, ids, _host.Time);
        InMemoryHost network = new InMemoryNetwork(new InMemoryNetworkOptions { Issuer = issuer }).AddHost("10.0.0.1", _mailbox);
        var on = new ManagerOnDisk(_files);
        ManagerKeys keys = on.OpenKeys();
        _disk = on.Directory.CreateCluster(
            keys,
            bootstrap.ClusterId,
            new RaftMember
            {
                RaftId = 1,
                NodeId = bootstrap.Node.NodeId,
                Addr = "10.0.0.1:4242",
            }
        );
        var consensus = new ManagerConsensus(new ManagerConsensusOptions(), _disk, network.CreateConnector(RpcTrust.Unverified), _host, 1);
        var manager = new SwarmManager(
            new SwarmManagerOptions { AdvertiseAddress = "10.0.0.1:4242" },
            consensus,
            bootstrap.Node.NodeId,
            bootstrap,
            _host,
            ids,
            issuer,
            1
        );
        network.Listen("local", manager.LocalServices, new NodeCredentialsSource(bootstrap.Node), _mailbox, isLocal: true);
        _writer = manager.Writer;
        _local = network.CreateConnector(RpcTrust.Unverified).Connect("local", SwarmRoleNames.Manager).Invoker;
        _loop.Run(_mailbox, () => manager.StartAsync(), Limit);
    }

    [Fact]
    public void ClusterSpecRaft_Changed_SnapshotsFollowAtOnce()
    {
        Create(30);
        Assert.Equal(0UL, _disk.Log.Snapshot.Index);

        var control = new Control.ControlClient(_local);
        Cluster cluster = Ask(async () => await control.ListClustersAsync(new ListClustersRequest())).Clusters[0];
        ClusterSpec spec = cluster.Spec.Clone();
        spec.Raft.SnapshotInterval = 10;
        spec.Raft.LogEntriesForSlowFollowers = 3;
        spec.Raft.KeepOldSnapshots = 1;
        var update = new UpdateClusterRequest
        {
            ClusterId = cluster.Id,
            ClusterVersion = cluster.Meta.Version,
            Spec = spec,
        };
        Ask(async () => await control.UpdateClusterAsync(update));
        Create(30);

        ulong last = _writer.Committed.Index;
        Assert.True(_loop.RunUntil(() => _disk.Log.Snapshot.Index > last - 11, Limit), $"snapshot {_disk.Log.Snapshot.Index}, log {last}");
        Assert.Equal(2, _files.List("/state/raft").Count(static name => name.EndsWith(".snap", StringComparison.Ordinal)));
    }

    [Fact]
    public void DiskFails_WatchesEndWithAnError_NoneBeginsAndNoLeaderIsNamed()
    {
        var watch = new Api.Watch.WatchClient(_local);
        Task<Exception?> ended = _mailbox.RunAsync(() => Follow(watch));
        _loop.RunFor(TimeSpan.FromSeconds(1));
        Assert.False(ended.IsCompleted);

        _files.Fault = static (_, _, _) => 5;
        Task rejected = _mailbox.RunAsync(() => _writer.SubmitAsync("create", static tx => tx.Create(Secret("late"))));
        Assert.True(_loop.RunUntil(() => ended.IsCompleted && rejected.IsCompleted, Limit));
        Assert.Equal(StatusCode.Unavailable, Assert.IsType<RpcException>(Ask(() => ended)).StatusCode);
        Assert.Equal(StatusCode.Unavailable, Assert.IsType<RpcException>(Ask(() => Follow(watch))).StatusCode);
        Assert.False(_writer.IsLeading);
    }

    private static async Task<Exception?> Follow(Api.Watch.WatchClient client)
    {
        var request = new WatchRequest
        {
            Entries =
            {
                new WatchRequest.Types.WatchEntry { Kind = "secret", Action = (WatchActionKind)7 },
            },
        };
        using AsyncServerStreamingCall<WatchMessage> call = client.Watch(request);
        try
        {
            while (await call.ResponseStream.MoveNext(CancellationToken.None))
            {
                // All that matters is that the call returns.
            }

            return null;
        }
        catch (RpcException e)
        {
            return e;
        }
    }

    private static Secret Secret(string name) =>
        new()
        {
            Id = $"id-{name}",
            Spec = new SecretSpec { Annotations = new Annotations { Name = name } },
        };

    private T Ask<T>(Func<Task<T>> work) => _loop.Run(_mailbox, work, Limit);

    private void Create(int count)
    {
        int from = _writer.Committed.All<Secret>().Count();
        for (int i = from; i < from + count; i++)
        {
            string name = $"s{i}";
            _loop.Run(_mailbox, () => _writer.SubmitAsync("create", tx => tx.Create(Secret(name))), Limit);
        }
    }
}
