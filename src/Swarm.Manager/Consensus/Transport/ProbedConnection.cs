// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Manager;

/// <summary>A connection to another manager that replaces itself when a probe shows that it was silently dropped. Thread-safe.</summary>
/// <remarks>
/// A timeout cannot tell a dead connection from a slow peer, so the probe races the open connection against a new one. The open connection
/// is closed only if the new one answers first. A partition or a paused peer closes nothing.
/// </remarks>
/// <param name="connect">Opens a connection to the manager.</param>
/// <param name="mailbox">Runs the probes.</param>
internal sealed class ProbedConnection(Func<IRpcConnection> connect, Mailbox mailbox) : IRpcConnection
{
    private static readonly TimeSpan FirstHoldTime = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MaxHoldTime = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan StableTime = TimeSpan.FromSeconds(1.5);

    private readonly Lock _gate = new();
    private volatile IRpcConnection _current = connect();
    private volatile int _earlierGenerations;
    private volatile bool _isDisposed;
    private Task<ProbeResponse?>? _probe;
    private long? _replacedAt;
    private TimeSpan _holdTime;
    private bool _hasStalled;

    public CallInvoker Invoker => _current.Invoker;

    public int Generation => _earlierGenerations + _current.Generation;

    private TimeSpan Age => _replacedAt is { } time ? mailbox.Time.GetElapsedTime(time) : TimeSpan.MaxValue;

    /// <summary>Probes the manager. Concurrent callers share one probe. Must be called from the mailbox.</summary>
    /// <param name="redialAfter">How long to wait on the existing connection before also trying a new one.</param>
    /// <param name="probeBack">True to have the manager probe its connection to this one, too.</param>
    /// <returns>The response, or null if neither connection delivered one.</returns>
    public Task<ProbeResponse?> ProbeAsync(TimeSpan redialAfter, bool probeBack = false)
    {
        if (_probe is not { IsCompleted: false })
        {
            _probe = RaceAsync(new ProbeRequest { Padding = MtuProbe.Padding, ProbeBack = probeBack }, redialAfter);
        }

        return _probe;
    }

    public ValueTask DisposeAsync()
    {
        lock (_gate)
        {
            _isDisposed = true;
        }

        return _current.DisposeAsync();
    }

    private async Task<ProbeResponse?> RaceAsync(ProbeRequest request, TimeSpan redialAfter)
    {
        var result = new TaskCompletionSource<ProbeResponse?>(TaskCreationOptions.RunContinuationsAsynchronously);
        using ITimer redial = mailbox.Time.CreateTimer(_ => mailbox.Post(RedialAsync), null, redialAfter, Timeout.InfiniteTimeSpan);
        mailbox.Observe(ProbeOpenAsync());
        return await result.Task;

        async Task ProbeOpenAsync() => result.TrySetResult(await SendAsync(_current, request));

        async Task RedialAsync()
        {
            if (result.Task.IsCompleted || _isDisposed || MustHold())
            {
                return;
            }

            IRpcConnection spare = connect();
            if (await SendAsync(spare, request) is { } response && result.TrySetResult(response))
            {
                spare = Replace(spare);
            }

            await spare.DisposeAsync();
        }
    }

    private async Task<ProbeResponse?> SendAsync(IRpcConnection connection, ProbeRequest request)
    {
        try
        {
            var options = new CallOptions(deadline: (mailbox.Time.GetUtcNow() + RaftTransportLimits.SendTimeout).UtcDateTime);
            using AsyncUnaryCall<ProbeResponse> call = connection.Invoker.AsyncUnaryCall(RaftMethods.Probe, null, options, request);
            return await call;
        }
        catch (RpcException e) when (e.StatusCode == StatusCode.Unimplemented)
        {
            // SwarmKit does not implement probes, but its error proves that the connection works.
            return new ProbeResponse();
        }
        catch (Exception e) when (e is RpcException or SwarmException or ObjectDisposedException)
        {
            return null;
        }
    }

    // On a slow link, a new connection wins the race against one busy with a large transfer, only to stall on the same transfer. Back off
    // to let it finish. A connection that has been stable for a while is replaced without delay.
    private bool MustHold()
    {
        if (!_hasStalled)
        {
            _hasStalled = true;
            TimeSpan longer = _holdTime == TimeSpan.Zero ? FirstHoldTime : ExponentialBackoff.GetNext(_holdTime, MaxHoldTime);
            _holdTime = Age < StableTime ? longer : TimeSpan.Zero;
        }

        return Age < _holdTime;
    }

    /// <returns>The connection that is no longer needed.</returns>
    private IRpcConnection Replace(IRpcConnection next)
    {
        _hasStalled = false;
        _replacedAt = mailbox.Time.GetTimestamp();
        lock (_gate)
        {
            if (_isDisposed)
            {
                return next;
            }

            IRpcConnection former = _current;
            _earlierGenerations = Generation + 1;
            _current = next;
            return former;
        }
    }
}
