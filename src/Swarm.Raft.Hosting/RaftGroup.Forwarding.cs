// SPDX-License-Identifier: Apache-2.0
using System.Runtime.CompilerServices;

namespace Swarm.Raft.Hosting;

/// <summary>Forwards requests to the leader, and serves the requests that other members forward.</summary>
public partial class RaftGroup
{
    // Matches the transport's limit, so that time spent queuing is not mistaken for a dead connection.
    private const int MaxForwarded = 32;
    private const double SlowLinkBytesPerSecond = 1024 * 1024;
    private readonly SemaphoreSlim _forwarding = new(MaxForwarded);
    private readonly Lock _routing = new();
    private ForwardingRoute? _route;
    private long _cutOffAt = long.MaxValue;

    /// <summary>Gets a monotonic time in milliseconds.</summary>
    private long Now => (long)Time.GetElapsedTime(0).TotalMilliseconds;

    /// <summary>Gets whether this member has been without a leader for longer than an election normally takes.</summary>
    private bool IsCutOff => Now >= Volatile.Read(ref _cutOffAt);

    private void ResetCutOff() =>
        Volatile.Write(ref _cutOffAt, Leader == 0 ? Now + (long)(2 * _node!.ElectionTimeout.TotalMilliseconds) : long.MaxValue);

    /// <summary>Returns the route to the current leader, and aborts the attempts that are still waiting for a previous one.</summary>
    private ForwardingRoute RefreshRoute()
    {
        lock (_routing)
        {
            ulong leader = _node?.Leader ?? 0;
            if (_route is null || _route.Leader != leader)
            {
                _route?.Abandon();
                _route = new ForwardingRoute(leader, new CancellationTokenSource(Timeout.InfiniteTimeSpan, Time));
            }

            return _route;
        }
    }

    private async Task<(ulong Index, byte[] Result)> ForwardAsync(
        RaftNode node,
        GroupRequestKind kind,
        ReadOnlyMemory<byte> data,
        GroupCall call
    )
    {
        try
        {
            await _forwarding.WaitAsync(call.Token);
        }
        catch (OperationCanceledException)
        {
            throw new RaftException(node.Leader == 0 ? RaftErrorCode.NotLeader : RaftErrorCode.Busy, node.Leader);
        }

        // The attempt outlives a caller that gives up. Otherwise, callers with short deadlines would never discover a dead path.
        var sent = new StrongBox<bool>();
        Task<(ulong Index, byte[] Result)> attempt = AttemptAsync(node, kind, data, call, sent);
        try
        {
            return await attempt.WaitAsync(call.Token);
        }
        catch (OperationCanceledException e)
        {
            _ = attempt.ContinueWith(static abandoned => abandoned.Exception, TaskScheduler.Default);
            lock (_routing)
            {
                throw sent.Value
                    ? new RaftException("The leader did not respond in time.", RaftErrorCode.OutcomeUnknown, node.Leader, e)
                    : new RaftException(RaftErrorCode.NotLeader);
            }
        }
    }

    /// <summary>Tries the current route once, then releases the caller's forwarding slot.</summary>
    private async Task<(ulong Index, byte[] Result)> AttemptAsync(
        RaftNode node,
        GroupRequestKind kind,
        ReadOnlyMemory<byte> data,
        GroupCall call,
        StrongBox<bool> sent
    )
    {
        CancellationToken abandoned = call.Token;
        ForwardingRoute route = RefreshRoute();
        long started = Now;
        ulong hop = route.GetNextHop(started);

        // A dead connection looks just like a slow leader, so each timeout doubles the next one.
        double seconds = (2 * node.ElectionTimeout.TotalSeconds) + (data.Length / SlowLinkBytesPerSecond);
        var timeout = TimeSpan.FromSeconds(Math.Min(Math.ScaleB(seconds, call.Timeouts), Options.RequestTimeout.TotalSeconds));
        try
        {
            // Ping first, so that a group without any leader fails with NotLeader instead of OutcomeUnknown.
            if (route.Leader == 0 && !await PingAsync(route, hop, relay: true))
            {
                throw new RaftException(RaftErrorCode.NotLeader);
            }

            lock (_routing)
            {
                // The caller may have been told already that nothing was sent.
                abandoned.ThrowIfCancellationRequested();
                sent.Value = true;
            }

            byte[] request = GroupRequest.Encode(kind, relay: hop != route.Leader, timeout, data);
            return GroupRequest.Decode((await ExchangeAsync(route, hop, request, timeout, CancellationToken.None)).Span);
        }
        catch (RaftException e) when (e.Code is RaftErrorCode.NotLeader or RaftErrorCode.OutcomeUnknown)
        {
            long now = Now;
            route.ReportFailure(hop, Members.Keys.Where(id => id != node.Id), now);
            if (now - started > timeout.TotalMilliseconds / 2)
            {
                call.Timeouts++;
                _ = CheckLeaderMtuAsync(node, route);
            }

            throw;
        }
        finally
        {
            _forwarding.Release();
        }
    }

    /// <exception cref="RaftException">NotLeader: nothing was sent. OutcomeUnknown: no response arrived.</exception>
    private async Task<ReadOnlyMemory<byte>> ExchangeAsync(
        ForwardingRoute route,
        ulong hop,
        byte[] request,
        TimeSpan timeout,
        CancellationToken stop
    )
    {
        if (hop == 0 || route.Leader == Id)
        {
            throw new RaftException(RaftErrorCode.NotLeader, route.Leader);
        }

        using var timer = new CancellationTokenSource(timeout, Time);
        using var attempt = CancellationTokenSource.CreateLinkedTokenSource(stop, route.Replaced, timer.Token);
        try
        {
            return (GroupRequestKind)request[0] == GroupRequestKind.Ping
                ? await _transport!.ProbeAsync(hop, request, attempt.Token)
                : await _transport!.RequestAsync(hop, request, attempt.Token);
        }
        catch (OperationCanceledException e)
        {
            throw new RaftException($"Member {hop} did not respond.", RaftErrorCode.OutcomeUnknown, route.Leader, e);
        }
        catch (IOException) when (route.Leader == 0)
        {
            throw new RaftException(RaftErrorCode.NotLeader);
        }
        catch (IOException e)
        {
            throw new RaftException(
                $"Cannot reach member {route.Leader}, the leader of the Raft group '{Name}': {e.Message}",
                RaftErrorCode.NotLeader,
                route.Leader,
                e
            );
        }
    }

    /// <summary>Blocks the connection's own thread, because an await would need the thread pool to resume.</summary>
    private static byte[] ServeProposal(RaftNode node, ReadOnlyMemory<byte> data, TimeSpan timeout, CancellationToken stop)
    {
        Task<object?> applied = node.ProposeAsync(data, CancellationToken.None);
        try
        {
            if (!applied.Wait(timeout, stop))
            {
                throw new RaftException($"The request timed out on member {node.Id}.", RaftErrorCode.OutcomeUnknown, node.Leader);
            }
        }
        catch (AggregateException)
        {
            // GetResult throws the original exception.
        }

        var entry = (AppliedEntry)applied.GetAwaiter().GetResult()!;
        return GroupRequest.EncodeResult(entry.Index, entry.Result ?? []);
    }

    private async Task<ReadOnlyMemory<byte>> RespondAsync(ReadOnlyMemory<byte> request, CancellationToken stop)
    {
        try
        {
            (GroupRequestKind kind, bool relay, TimeSpan timeout, ReadOnlyMemory<byte> data) = GroupRequest.DecodeRequest(request);

            // The transport accepts requests only once it has a node.
            RaftNode node = _node!;
            bool isLeader = node.Leader == node.Id;
            if (kind == GroupRequestKind.Ping && (isLeader || !relay))
            {
                return GroupRequest.EncodeResult(0, []);
            }

            if (kind == GroupRequestKind.Propose && isLeader && _transport!.CanBlock)
            {
                return ServeProposal(node, data, timeout, stop);
            }

            if (isLeader)
            {
                // Give up when the sender does, or abandoned requests would use up the transport's connections.
                using var timer = new CancellationTokenSource(timeout, Time);
                using var limit = CancellationTokenSource.CreateLinkedTokenSource(stop, timer.Token);
                (ulong index, byte[] result) = await ExecuteHereAsync(node, kind, data, limit.Token);
                return GroupRequest.EncodeResult(index, result);
            }

            if (!relay)
            {
                return GroupRequest.EncodeError(new RaftException(RaftErrorCode.NotLeader, node.Leader));
            }

            ForwardingRoute route = RefreshRoute();
            return await ExchangeAsync(route, route.Leader, GroupRequest.Encode(kind, relay: false, timeout, data), timeout, stop);
        }
        catch (RaftException e) when (e.Code is RaftErrorCode.Stopped or RaftErrorCode.OutcomeUnknown && Failure is { } failure)
        {
            return GroupRequest.EncodeError(new RaftException(DescribeFailure(failure), RaftErrorCode.OutcomeUnknown, 0));
        }
        catch (RaftException e)
        {
            // The sender is still running, so it must not tell its caller that it has stopped.
            return GroupRequest.EncodeError(e.Code == RaftErrorCode.Stopped ? new RaftException(RaftErrorCode.OutcomeUnknown) : e);
        }
        catch (InvalidOperationException e)
        {
            return GroupRequest.EncodeError(e.Message);
        }
    }
}
