// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Swarm.Raft;
using Swarm.Raft.Storage;

namespace RaftKeyValue;

/// <summary>One member of the group: its disk, state and transport, connected by a <see cref="RaftNode"/>.</summary>
internal sealed class Member : IRaftObserver, IAsyncDisposable
{
    private const string Group = "RaftKeyValue";
    private readonly TaskCompletionSource<int> _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly RaftDisk _disk;

    private Member(MemberOptions options, RaftDisk disk, RaftInitialState initial)
    {
        _disk = disk;
        State = new KeyValueState(MembersChanged);
        var transport = new TcpRaftTransportOptions
        {
            Group = Group,
            Id = options.Id,
            Listen = options.Listen.ToString(),
            OnRequest = (_, _) => Task.FromResult<ReadOnlyMemory<byte>>(Encoding.ASCII.GetBytes(options.Http.ToString())),
            OnProblem = Console.WriteLine,
        };
        Transport = new TcpRaftTransport(transport, () => State.Addresses);
        var settings = new RaftNodeOptions
        {
            // A different seed for each member prevents repeated split votes.
            Core = new RaftOptions { Id = options.Id, Seed = options.Id },
            SnapshotEntries = options.SnapshotEntries,
            KeepEntries = options.SnapshotEntries / 10,
        };
        var workQueues = RaftWorkQueues.OfThreads(options.Id);
        Node = new RaftNode(
            settings,
            initial,
            new RaftNodeParts
            {
                Storage = new RaftDiskStorage(disk, workQueues.Snapshots, workQueues.Writing),
                StateMachine = State,
                Transport = Transport,
                Observer = this,
                WorkQueues = workQueues,
            }
        );
    }

    public KeyValueState State { get; }

    public RaftNode Node { get; }

    public TcpRaftTransport Transport { get; }

    /// <summary>Ends with 1 after an error, and with 0 after the member was removed from the group.</summary>
    public Task<int> Ended => _ended.Task;

    /// <summary>Opens the disk and starts the member.</summary>
    /// <exception cref="IOException">The directory is damaged, in use, or belongs to another member. The message says what to
    /// do.</exception>
    public static Member Start(MemberOptions options)
    {
        RaftDisk disk = OpenDisk(options, out RaftRecovery found);
        try
        {
            var member = new Member(options, disk, GetInitialState(options, disk, found));
            member.Transport.Start(member.Node);
            member.Node.Start();
            return member;
        }
        catch
        {
            disk.Dispose();
            throw;
        }
    }

    /// <summary>Asks another member for its HTTP address.</summary>
    /// <exception cref="IOException">The member cannot be reached.</exception>
    public async Task<string> GetHttpAddressAsync(ulong id, CancellationToken stop) =>
        Encoding.ASCII.GetString((await Transport.RequestAsync(id, ReadOnlyMemory<byte>.Empty, stop)).Span);

    /// <inheritdoc/>
    public void StartedLeading(ulong term, ulong lastIndex) => Console.WriteLine($"leads term {term}");

    /// <inheritdoc/>
    public void StoppedLeading(ulong term) => Console.WriteLine($"no longer leads term {term}");

    /// <inheritdoc/>
    public void LeaderChanged(ulong leader, ulong term) =>
        Console.WriteLine(leader == 0 ? $"term {term}: no leader is known" : $"term {term}: member {leader} is the leader");

    /// <inheritdoc/>
    public void Failed(Exception reason)
    {
        Console.Error.WriteLine($"RaftKeyValue: this member stopped because of an error, and acknowledges nothing more: {reason.Message}");
        _ended.TrySetResult(1);
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await Transport.DisposeAsync();
        await Node.DisposeAsync();
        _disk.Dispose();
    }

    private static RaftDisk OpenDisk(MemberOptions options, out RaftRecovery found)
    {
        var files = RaftDiskOptions.Embedded(options.Data);
        var identity = new LogIdentity(Group, options.Id);
        try
        {
            return RaftDisk.Open(files, identity, out found);
        }
        catch (LogCorruptedException e) when (e.CanRepair && options.Peers.Count > 1)
        {
            string oldLog = RaftDisk.BeginRepair(files, identity, e.Message);
            Console.WriteLine($"{e.File} is damaged: {e.Finding}. The other members repair the log. The old files are in {oldLog}");
            return RaftDisk.Open(files, identity, out found);
        }
    }

    // All first members start with the same log, which contains one change for each member. A member that joins later starts with an empty
    // log and gets everything from the leader. At each later start, an empty log means that the directory was lost. The member may have
    // voted, and others may count on its entries. So it must not return with the same id.
    private static RaftInitialState GetInitialState(MemberOptions options, RaftDisk disk, RaftRecovery found)
    {
        if (found.IsNew != options.First is not null)
        {
            throw new IOException(
                found.IsNew
                    ? $"{options.Data} contains no log. If it was lost, remove member {options.Id}, and add a member with a new id. "
                        + "Use --new only for the first start of a new group, and --join only for the first start of a new member"
                    : $"{options.Data} already contains a log. Start this member without {options.First}"
            );
        }

        if (!options.IsNewGroup)
        {
            return found.State;
        }

        var begun = RaftInitialState.Bootstrap([
            .. options.Peers.Select(p => RaftAddresses.CreateChange(ConfChangeType.AddNode, p.Key, p.Value.ToString())),
        ]);
        disk.Append(
            new Ready
            {
                Entries = begun.Entries,
                HardState = begun.HardState,
                MustSync = true,
            }
        );
        return begun;
    }

    private void MembersChanged()
    {
        Transport.MembersChanged();
        if (State.Addresses.IsRemoved(Node.Id))
        {
            Console.WriteLine("removed from the group");
            _ended.TrySetResult(0);
        }
    }
}
