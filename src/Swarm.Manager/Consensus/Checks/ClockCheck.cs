// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Swarm.Api;
using Swarm.Core;
using Swarm.Manager.Internal;
using Swarm.Rpc;

namespace Swarm.Manager;

/// <summary>
/// The I/O adapter for <see cref="MajorityClock"/>. Samples the other managers' clocks every minute, and before taking leadership if it has
/// too few samples. With only two managers there is no majority, so each uses its local clock. Thread-safe.
/// </summary>
internal sealed class ClockCheck(ManagerConsensus consensus, TimeProvider own, Mailbox mailbox, ILogger logger) : IAsyncDisposable
{
    private const int MinManagers = 3;

    private static readonly TimeSpan Interval = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan MaxRoundTrip = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan MaxError = TimeSpan.FromSeconds(30);

    // A later time could overflow, and no certificate would be valid.
    private static readonly DateTimeOffset MaxTime = new(9000, 1, 1, 0, 0, 0, TimeSpan.Zero);

    private readonly Dictionary<ulong, DateTimeOffset> _readings = [];
    private GroupTimer? _timer;
    private bool _hasWarned;
    private volatile bool _knowsQuorum;
    private volatile bool _isDisposed;

    public MajorityClock Time { get; } = new(own);

    /// <summary>Gets a description of this machine's clock skew, or an empty string if it agrees with the other managers.</summary>
    public string Problem
    {
        get
        {
            TimeSpan error = Time.LocalSkew;
            if (error.Duration() <= MaxError)
            {
                return "";
            }

            string size = GoDuration.Describe(TimeSpan.FromMinutes(Math.Round(error.Duration().TotalMinutes)));
            return $"this machine's clock is {size} {(error > TimeSpan.Zero ? "ahead of" : "behind")} the other managers. "
                + "The cluster is using their time. Synchronize the clocks";
        }
    }

    private RaftMember[] Others =>
        consensus.Members.All is { Count: >= MinManagers } all ? [.. all.Where(m => m.RaftId != consensus.RaftId)] : [];

    public void Start()
    {
        consensus.Proposer.BeforeLeading = BeforeLeading;
        consensus.Members.Changed += OnMembersChanged;
        _timer = new GroupTimer(consensus, mailbox, () => mailbox.Observe(ReadAsync(Others))) { Interval = Interval };
        _timer.Start();
        mailbox.Post(() => ReadAsync(Others));
    }

    public ValueTask DisposeAsync()
    {
        _isDisposed = true;
        consensus.Members.Changed -= OnMembersChanged;
        _timer?.Dispose();
        return ValueTask.CompletedTask;
    }

    private void OnMembersChanged(object? sender, EventArgs e) => mailbox.Post(ReadUnknownAsync);

    private void BeforeLeading(Action start)
    {
        if (_knowsQuorum || Others.Length == 0)
        {
            start();
            return;
        }

        mailbox.Post(async () =>
        {
            await ReadUnknownAsync();
            start();
        });
    }

    private Task ReadUnknownAsync() => ReadAsync([.. Others.Where(m => !_readings.ContainsKey(m.RaftId))]);

    private async Task ReadAsync(RaftMember[] members)
    {
        foreach (Task call in members.Select(ReadAsync).ToArray())
        {
            await call;
        }

        // Apply the readings together, because any single one could come from the faulty clock.
        RaftMember[] others = Others;
        foreach (ulong former in _readings.Keys.Except(others.Select(static m => m.RaftId)).ToArray())
        {
            _readings.Remove(former);
        }

        Time.SetOthers(_readings.Values);
        _knowsQuorum = _readings.Count > 0 && 2 * _readings.Count >= others.Length;
        string problem = Problem;
        if (problem.Length > 0 && !_hasWarned)
        {
            ConsensusLog.ClockSkewDetected(logger, problem);
        }

        _hasWarned = problem.Length > 0;
    }

    private async Task ReadAsync(RaftMember member)
    {
        if (_isDisposed || consensus.Members.Find(member.RaftId) is not { } peer || peer.Kind == RaftPeerKind.SwarmKit)
        {
            return;
        }

        try
        {
            long started = mailbox.Time.GetTimestamp();
            await using IRpcConnection connection = consensus.Connector.Connect(peer.Address, member.NodeId);
            Api.Ext.CapabilitiesResponse response = await new Api.Ext.Peer.PeerClient(connection.Invoker).CapabilitiesAsync(
                new Api.Ext.CapabilitiesRequest(),
                deadline: mailbox.Time.GetUtcNow().UtcDateTime + MaxRoundTrip
            );
            if (
                response.Time.ToTime() is { } time
                && time > DateTimeOffset.UnixEpoch
                && time < MaxTime
                && mailbox.Time.GetElapsedTime(started) <= MaxRoundTrip
            )
            {
                _readings[member.RaftId] = Time.Read(time);
            }
        }
        catch (Exception e) when (e is RpcException or SwarmException)
        {
            // Keep using the previous reading.
        }
    }
}
