// SPDX-License-Identifier: Apache-2.0
using Swarm.Raft;
using Swarm.Raft.Storage;

namespace Swarm.EndToEnd.Tests;

/// <summary>
/// In-process Raft members with in-memory storage that pass messages directly to each other. The election timeout is 10 s, so that a slow
/// machine doesn't cause a leader change.
/// </summary>
internal sealed class RaftMembers : IAsyncDisposable
{
    private readonly SortedDictionary<ulong, (RaftNode Node, RaftDisk Disk)> _members = [];

    /// <summary>Starts all members.</summary>
    /// <param name="first">The group's initial members.</param>
    /// <param name="added">Members that the group adds later.</param>
    public RaftMembers(ulong[] first, ulong[] added)
    {
        foreach (ulong id in (ulong[])[.. first, .. added])
        {
            RaftDiskOptions files = RaftDiskOptions.Embedded("raft");
            files.FileSystem = new SimulatedDisk(id);
            RaftDisk disk = RaftDisk.Open(files, new LogIdentity("members", id), out RaftRecovery found);
            RaftInitialState initial = found.State;
            if (first.Contains(id))
            {
                initial = RaftInitialState.Bootstrap([.. first.Select(static m => new ConfChange(ConfChangeType.AddNode, m))]);
                disk.Append(
                    new Ready
                    {
                        Entries = initial.Entries,
                        HardState = initial.HardState,
                        MustSync = true,
                    }
                );
            }

            RaftWorkQueues queues = RaftWorkQueues.CreateDedicated(id);
            var options = new RaftNodeOptions
            {
                Core = new RaftOptions
                {
                    Id = id,
                    Seed = id,
                    ElectionTicks = 100,
                },
            };
            var storage = new RaftDiskStorage(disk, queues.Snapshots, queues.Storage);
            _members.Add(
                id,
                (
                    new RaftNode(
                        options,
                        initial,
                        new RaftNodeDependencies
                        {
                            Storage = storage,
                            StateMachine = new Nothing(),
                            Transport = new Network(this),
                            WorkQueues = queues,
                        }
                    ),
                    disk
                )
            );
        }

        foreach ((RaftNode node, _) in _members.Values)
        {
            node.Start();
        }
    }

    /// <summary>Gets a member by ID.</summary>
    public RaftNode this[ulong id] => _members[id].Node;

    public async ValueTask DisposeAsync()
    {
        foreach ((RaftNode node, _) in _members.Values)
        {
            await node.DisposeAsync();
        }

        foreach ((_, RaftDisk disk) in _members.Values)
        {
            disk.Dispose();
        }
    }

    private sealed class Network(RaftMembers members) : IRaftTransport
    {
        public void Send(ReadOnlySpan<RaftMessage> messages)
        {
            foreach (ref readonly RaftMessage message in messages)
            {
                members[message.To].Receive(message);
            }
        }

        public void SendSnapshot(RaftMessage message, Func<Stream?> open) =>
            throw new InvalidOperationException("the log is too short for a snapshot");
    }

    private sealed class Nothing : RaftStateMachine
    {
        protected override byte[] Apply(ReadOnlySpan<byte> command) => [];

        protected override void WriteSnapshot(Stream output) { }

        protected override void ReadSnapshot(Stream input) { }
    }
}
