// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Text;

namespace Swarm.Raft.Tests.Transport;

/// <summary>A member with a <see cref="TcpRaftTransport"/> on loopback. Its state is a list of strings.</summary>
internal sealed class TcpMember : IRaftStateMachine, IRaftObserver, IAsyncDisposable
{
    private readonly Lock _gate = new();
    private readonly List<(Func<bool> Condition, TaskCompletionSource Done)> _waiting = [];
    private readonly ListMachine _list = new();
    private volatile RaftAddresses _addresses = RaftAddresses.Empty;

    private TcpMember(ulong id, RaftInitialState initial, TcpRaftTransportOptions options)
    {
        Transport = new TcpRaftTransport(options with { OnProblem = AddProblem }, () => _addresses);
        var settings = new RaftNodeOptions
        {
            Core = new RaftOptions { Id = id, Seed = id },
            SnapshotEntries = 20,
            KeepEntries = 2,
        };
        Node = new RaftNode(
            settings,
            initial,
            new RaftNodeDependencies
            {
                Storage = MemoryStorage.Of(initial),
                StateMachine = this,
                Transport = Transport,
                Observer = this,
            }
        );
        Transport.Start(Node);
        Node.Start();
    }

    public RaftNode Node { get; }

    public TcpRaftTransport Transport { get; }

    public ConcurrentQueue<string> Problems { get; } = new();

    public int Restored => _list.Restored;

    public string[] Said
    {
        get
        {
            lock (_gate)
            {
                return [.. _list.AppliedCommands];
            }
        }
    }

    /// <summary>Creates options for a member on a free port.</summary>
    public static TcpRaftTransportOptions Options(ulong id, string group = "test") =>
        new()
        {
            Group = group,
            Id = id,
            Listen = $"127.0.0.1:{TestPorts.Take()}",
        };

    /// <summary>Starts the initial members of a group.</summary>
    public static TcpMember[] StartGroup(params TcpRaftTransportOptions[] options) => [.. options.Select(o => StartOne(o, options))];

    /// <summary>Starts one of the initial members of a group.</summary>
    public static TcpMember StartOne(TcpRaftTransportOptions own, params TcpRaftTransportOptions[] all) =>
        new(
            own.Id,
            RaftInitialState.Bootstrap([.. all.Select(o => RaftAddresses.CreateChange(ConfChangeType.AddNode, o.Id, o.Listen!))]),
            own
        );

    /// <summary>Starts a member that will be added to the group later.</summary>
    public static TcpMember Join(TcpRaftTransportOptions options) => new(options.Id, new RaftInitialState(), options);

    /// <summary>Waits for a condition, which is rechecked whenever this member changes.</summary>
    public Task UntilAsync(Func<bool> condition)
    {
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_gate)
        {
            _waiting.Add((condition, done));
        }

        Check();
        return done.Task.WaitAsync(TestLimits.Hang);
    }

    public Task ProposeAsync(string text) => Node.ProposeAsync(Encoding.UTF8.GetBytes(text)).WaitAsync(TestLimits.Hang);

    public object? Apply(in LogEntry entry)
    {
        object? result;
        lock (_gate)
        {
            result = _list.Apply(entry);
        }

        Check();
        return result;
    }

    public void MembersChanged(in LogEntry entry, ConfState members)
    {
        _addresses = _addresses.Apply(entry, members);
        Transport.MembersChanged();
        Check();
    }

    public void Snapshot(Action<IRaftSnapshotSource> captured)
    {
        RaftAddresses addresses = _addresses;
        _list.Snapshot(source => captured(new Source(addresses, source)));
    }

    public void Restore(SnapshotMetadata snapshot, Stream content)
    {
        _addresses = RaftAddresses.Read(content);
        lock (_gate)
        {
            _list.Restore(snapshot, content);
        }

        Check();
    }

    public void StartedLeading(ulong term, ulong lastIndex) => Check();

    public void StoppedLeading(ulong term) => Check();

    public void LeaderChanged(ulong leader, ulong term) => Check();

    public void Failed(Exception reason) => AddProblem(reason.ToString());

    public async ValueTask DisposeAsync()
    {
        await Transport.DisposeAsync();
        await Node.DisposeAsync();
    }

    private void AddProblem(string problem)
    {
        Problems.Enqueue(problem);
        Check();
    }

    private void Check()
    {
        lock (_gate)
        {
            foreach ((Func<bool> Condition, TaskCompletionSource Done) waiting in _waiting.Where(static w => w.Condition()).ToArray())
            {
                _waiting.Remove(waiting);
                waiting.Done.TrySetResult();
            }
        }
    }

    private sealed class Source(RaftAddresses addresses, IRaftSnapshotSource list) : IRaftSnapshotSource
    {
        public void WriteTo(Stream content, CancellationToken cancellationToken)
        {
            addresses.Write(content);
            list.WriteTo(content, cancellationToken);
        }

        public void Dispose() => list.Dispose();
    }
}
