// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Manager.Internal;
using Swarm.Manager.Tests.Keys;
using Swarm.Raft;
using Swarm.Raft.Storage;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Swarm.Store;
using Swarm.Testing;

namespace Swarm.Manager.Tests.Consensus;

/// <summary>A manager with its state directory on a simulated disk.</summary>
internal sealed class ManagerOnDisk
{
    public const string ClusterId = "cluster1";
    public const string Home = "/state";

    public ManagerOnDisk(SimulatedDisk disk)
    {
        Disk = disk;
        Directory = new ManagerStateDirectory(Home, disk, new SeededBytes(1).Fill);
    }

    public SimulatedDisk Disk { get; }

    public ManagerStateDirectory Directory { get; }

    public static RaftMember MemberOf(ulong id) =>
        new()
        {
            RaftId = id,
            NodeId = $"node{id}",
            Addr = $"10.0.0.{id}:4242",
        };

    public static LogEntry Adding(ulong term, ulong index, ulong id) =>
        new(term, index, new ConfChange(ConfChangeType.AddNode, id, MemberOf(id).ToByteArray()).Encode(), EntryType.ConfChange);

    public static LogEntry Removing(ulong term, ulong index, ulong id) =>
        new(term, index, new ConfChange(ConfChangeType.RemoveNode, id).Encode(), EntryType.ConfChange);

    /// <summary>Creates a log entry that creates a secret.</summary>
    public static LogEntry Creating(ulong term, ulong index, string name)
    {
        var secret = new Secret
        {
            Id = $"id-{name}",
            Spec = new SecretSpec { Annotations = new Annotations { Name = name } },
        };
        var request = new InternalRaftRequest
        {
            Id = index,
            Action =
            {
                new StoreAction { Action = StoreActionKind.StoreActionCreate, Secret = secret },
            },
        };
        return new LogEntry(term, index, request.ToByteArray());
    }

    public ManagerKeys OpenKeys() => Directory.OpenKeys(null);

    /// <summary>Starts the manager on a network without other managers.</summary>
    public Running Start(SimulationLoop loop, Func<ManagerKeys, ManagerDisk?>? open = null)
    {
        ManagerKeys keys = OpenKeys();
        SimulatedHost host = loop.AddHost("manager");
        var network = new InMemoryNetwork(new InMemoryNetworkOptions { Issuer = new SimulatedCertificateIssuer(loop.ForkRandom()) });
        IRpcConnector connector = network.AddHost("10.0.0.1", host.Create("rpc")).CreateConnector(RpcTrust.Unverified);
        var consensus = new ManagerConsensus(
            new ManagerConsensusOptions(),
            (open ?? Directory.OpenLog)(keys)!,
            connector,
            host,
            loop.ForkRandom().NextUInt64()
        );
        var writer = new StoreWriter(new StoreWriterOptions(), consensus.Proposer, [], host.Create("store"), loop.Seed);
        writer.Start();
        consensus.OnStarted();
        return new Running(host, consensus, writer, network);
    }

    internal sealed record Running(SimulatedHost Host, ManagerConsensus Consensus, StoreWriter Writer, InMemoryNetwork Network)
    {
        public IEnumerable<string> Names => Writer.Committed.All<Secret>().Select(static s => s.Spec.Annotations.Name);
    }
}
