// SPDX-License-Identifier: Apache-2.0
using System.Buffers;
using System.Net;
using DotNext.IO;
using DotNext.Net.Cluster.Consensus.Raft;
using DotNext.Net.Cluster.Consensus.Raft.Membership;
using DotNext.Net.Cluster.Consensus.Raft.StateMachine;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Peers;

/// <summary>A DotNext member on its TCP transport and write-ahead log. benchmarks/README.md explains the settings.</summary>
internal sealed class DotNextPeer(string directory, int index, string[] addresses, bool usesPrivateMemory) : RaftHost, IHostedService
{
    private RaftCluster _node = null!;

    protected override bool IsLeader => !Cluster.LeadershipToken.IsCancellationRequested;

    private IRaftCluster Cluster => _node;

    public async Task StartAsync(CancellationToken cancellationToken)
    {
        var network = new RaftCluster.TcpConfiguration(IPEndPoint.Parse(addresses[index]))
        {
            ColdStart = false,
            ConfigurationStorage = null!, // Selects in-memory storage. Membership never changes here.
            UpperElectionTimeout = 2_000,
            LowerElectionTimeout = 1_000,
            RequestTimeout = TimeSpan.FromMilliseconds(930),
            ConnectTimeout = TimeSpan.FromMilliseconds(500),
            TransmissionBlockSize = 65_535,
        };
        var members = ((InMemoryClusterConfigurationStorage<EndPoint>)network.ConfigurationStorage!).CreateInitialConfigurationBuilder();
        foreach (string address in addresses)
        {
            members.Add(IPEndPoint.Parse(address));
        }

        members.Build();
        var machine = new Machine(Table, Path.Combine(directory, "snapshots"));
        await machine.RestoreAsync(cancellationToken);
        var log = new WriteAheadLog.Options
        {
            Location = Path.Combine(directory, "log"),
            ChunkSize = 1024 * 1024,
            ConcurrencyLevel = 256,
            MemoryManagement = usesPrivateMemory
                ? WriteAheadLog.MemoryManagementStrategy.PrivateMemory
                : WriteAheadLog.MemoryManagementStrategy.SharedMemory,
        };
        _node = new RaftCluster(network) { AuditTrail = new WriteAheadLog(log, machine) };
        await _node.StartAsync(cancellationToken);
    }

    public Task StopAsync(CancellationToken cancellationToken) => _node.StopAsync(cancellationToken);

    protected override void Configure(HostApplicationBuilder builder) => builder.Services.AddSingleton<IHostedService>(this);

    protected override async ValueTask WriteAsync(byte[] command) =>
        await Cluster.ReplicateAsync(new ReadOnlyMemory<byte>(command), null, CancellationToken.None);

    protected override async ValueTask ReadAsync(long key)
    {
        await Cluster.ApplyReadBarrierAsync(ReadBarrierType.Strong, CancellationToken.None);
        _ = Table.Contains(key);
    }

    private sealed class Machine(KeyValueTable table, string location) : SimpleStateMachine(new DirectoryInfo(location))
    {
        private const int SnapshotEntries = 10_000;

        protected override ValueTask<bool> ApplyAsync(LogEntry entry, CancellationToken token)
        {
            if (entry.TryGetPayload(out ReadOnlySequence<byte> command) && command.Length == KeyValueTable.CommandBytes)
            {
                table.Put(command.ToArray());
            }

            return new(entry.Index % SnapshotEntries == 0);
        }

        protected override ValueTask PersistAsync(IAsyncBinaryWriter writer, CancellationToken token)
        {
            var copy = new MemoryStream();
            table.Save(copy);
            return writer.Invoke(copy.GetBuffer().AsMemory(0, (int)copy.Length), token);
        }

        protected override ValueTask RestoreAsync(FileInfo snapshotFile, CancellationToken token)
        {
            using FileStream input = snapshotFile.Open(FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
            table.Restore(input);
            return default;
        }
    }
}
