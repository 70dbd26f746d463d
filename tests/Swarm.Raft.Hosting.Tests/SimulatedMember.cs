// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;
using Swarm.Raft.Storage;
using Swarm.Rpc.InMemory;
using Swarm.Rpc.Internal;
using Swarm.Testing;
using Handler = System.Func<
    System.ReadOnlyMemory<byte>,
    System.Threading.CancellationToken,
    System.Threading.Tasks.Task<System.ReadOnlyMemory<byte>>
>;

namespace Swarm.Raft.Hosting.Tests;

/// <summary>A <see cref="RaftGroup"/> on a simulated host, with a model of its TCP transport that doesn't send snapshots.</summary>
internal sealed class SimulatedMember : GroupEnvironment, IGroupTransport, IRaftTransport
{
    // The transport replaces a message connection that goes unacknowledged for this long.
    private static readonly TimeSpan StallTimeout = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan ReportTimeout = TimeSpan.FromSeconds(10);
    private readonly SimulatedHost _host;
    private readonly ILinkPolicy _network;
    private readonly IReadOnlyList<SimulatedMember> _members;
    private readonly Dictionary<ulong, DateTimeOffset> _stalledUntil = [];
    private Handler? _onRequest;
    private Handler? _onReport;
    private RaftNode? _node;

    public SimulatedMember(ulong id, SimulationLoop loop, SimulatedNetwork network, IReadOnlyList<SimulatedMember> members)
    {
        Id = id;
        _host = loop.AddHost($"member-{id}");
        _network = network;
        _members = members;
        Files = new SimulatedDisk(id);
        Mailbox = _host.Create("application");
        var options = new RaftGroupOptions
        {
            Id = id,
            Directory = "/raft",
            Members = Enumerable.Range(1, 3).ToDictionary(static member => (ulong)member, static member => $"127.0.0.{member}:7001"),
            Environment = this,
        };
        Address = options.Members[id];
        Group = new RaftGroup("simulated", options, new Counter());
    }

    public ulong Id { get; }

    public string Name => _host.Name;

    public string Address { get; }

    public Mailbox Mailbox { get; }

    public RaftGroup Group { get; }

    public IRaftTransport Messages => this;

    public bool CanBlock => false;

    public string? ListenProblem => null;

    public IReadOnlyList<string> InboundAddresses => [];

    internal override TimeProvider Time => _host.Time;

    internal override IBlockFileSystem Files { get; }

    public void Crash()
    {
        _host.Crash();
        _node?.Stop(null);
    }

    public void Open(Handler respond) => _onReport = respond;

    public void Identify(ulong id, ulong history) { }

    public void Start(RaftNode node) => _node = node;

    public void MembersChanged() { }

    public IReadOnlyList<ulong> GetUnreachableMembers() => [];

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    public void Send(ReadOnlySpan<RaftMessage> messages)
    {
        foreach (RaftMessage message in messages)
        {
            SimulatedMember peer = Find(message.To);
            if (Time.GetUtcNow() < _stalledUntil.GetValueOrDefault(peer.Id))
            {
                continue;
            }

            int size = (int)RaftMessageCodec.GetSize(message);
            if (_network.IsBlocked(Name, peer.Name) || !TryReconnect(peer) || !TryDeliver(peer, size, () => peer._node?.Receive(message)))
            {
                // As with TCP, the messages behind a lost one don't arrive either.
                _stalledUntil[peer.Id] = Time.GetUtcNow() + StallTimeout;
                _node!.ReportUnreachable(peer.Id);
            }
        }
    }

    public void SendSnapshot(RaftMessage message, Func<Stream?> open) => throw new NotSupportedException();

    public Task<ReadOnlyMemory<byte>> RequestAsync(ulong member, ReadOnlyMemory<byte> request, CancellationToken stop)
    {
        SimulatedMember peer = Find(member);
        return CallAsync(peer, peer._node is null ? null : peer._onRequest, request, stop);
    }

    public Task<ReadOnlyMemory<byte>> ProbeAsync(ulong member, ReadOnlyMemory<byte> request, CancellationToken stop) =>
        RequestAsync(member, request, stop);

    public async Task<ReadOnlyMemory<byte>?> RequestReportAsync(string address, ReadOnlyMemory<byte> request, CancellationToken stop)
    {
        SimulatedMember peer = _members.Single(member => member.Address == address);
        using var timer = new CancellationTokenSource(ReportTimeout, Time);
        try
        {
            return await CallAsync(peer, peer._onReport, request, timer.Token);
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            return null;
        }
    }

    internal override RaftWorkQueues CreateWorkQueues(ulong id) =>
        new(CreateQueue("raft"), CreateQueue("raft-log"), CreateQueue("raft-apply"), CreateQueue("raft-snapshot"));

    internal override IGroupTransport CreateTransport(TcpRaftTransportOptions options, Func<RaftAddresses> addresses)
    {
        _onRequest = options.OnRequest;
        return this;
    }

    private bool TryReconnect(SimulatedMember peer)
    {
        if (!_stalledUntil.Remove(peer.Id))
        {
            return true;
        }

        var hello = new Hello(ConnectionKind.Messages, Group.Name, History: 0, Id, peer.Id, Address);
        return TryDeliver(peer, hello.Encode().Length, static () => { });
    }

    private WorkQueue CreateQueue(string name) => new(_host.CreateDedicated(name));

    private SimulatedMember Find(ulong id) => _members.Single(member => member.Id == id);

    private async Task<ReadOnlyMemory<byte>> CallAsync(
        SimulatedMember peer,
        Handler? handler,
        ReadOnlyMemory<byte> request,
        CancellationToken stop
    )
    {
        if (handler is null)
        {
            throw new IOException($"{peer.Name} refused the connection");
        }

        var answered = new TaskCompletionSource<ReadOnlyMemory<byte>>(TaskCreationOptions.RunContinuationsAsynchronously);
        using CancellationTokenRegistration registration = stop.Register(() => answered.TrySetCanceled(stop));
        if (!_network.IsBlocked(Name, peer.Name))
        {
            TryDeliver(peer, request.Length, () => peer.Mailbox.Post(ServeAsync));
        }

        return await answered.Task;

        async Task ServeAsync()
        {
            ReadOnlyMemory<byte> response = await handler(request, CancellationToken.None);
            peer.TryDeliver(this, response.Length, () => answered.TrySetResult(response));
        }
    }

    private bool TryDeliver(SimulatedMember peer, int size, Action receive)
    {
        LinkDecision decision = _network.Decide(Name, peer.Name, size);
        if (decision.Action != LinkAction.Deliver)
        {
            return false;
        }

        peer.Time.CreateTimer(_ => receive(), null, decision.Delay, Timeout.InfiniteTimeSpan);
        return true;
    }

    private sealed class WorkQueue(Mailbox mailbox) : IRaftWorkQueue
    {
        public void Post(Action work) => mailbox.Post(work);
    }
}
