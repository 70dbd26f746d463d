// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Manager;

/// <summary>Exposes <see cref="RelayMachine"/> over gRPC. The timer and buffers are created on the first call. Thread-safe.</summary>
/// <param name="mailbox">
/// A regular mailbox rather than one on the dedicated threads, so that a flood of messages can't delay leases.
/// </param>
/// <param name="ids">Generates the log ID.</param>
/// <param name="isOnlyNode">Checks whether this manager is the only node in the cluster.</param>
internal sealed class RelayService(Mailbox mailbox, IIdGenerator ids, Func<bool> isOnlyNode)
    : BroadcastRelay.BroadcastRelayBase,
        IAsyncDisposable
{
    private readonly long _started = mailbox.Time.GetTimestamp();
    private readonly OrderedDictionary<RelayCaller, Call> _calls = [];
    private ITimer? _timer;
    private bool _isStopped;

    private RelayMachine Machine => field ??= new RelayMachine(ids.NewId());

    private TimeSpan Now => mailbox.Time.GetElapsedTime(_started);

    public override Task Exchange(
        IAsyncStreamReader<RelayRequest> requestStream,
        IServerStreamWriter<RelayResponse> responseStream,
        ServerCallContext context
    ) => mailbox.RunAsync(() => ServeAsync(requestStream, responseStream, context.CancellationToken));

    public async ValueTask DisposeAsync() =>
        await mailbox.InvokeAsync(() =>
        {
            _isStopped = true;
            _timer?.Dispose();
            _calls.Values.ToList().ForEach(static call => call.Abort.Cancel());
            return true;
        });

    private static bool IsValidId(string id) => id.Length is > 0 and <= BroadcastLimits.MaxNameLength;

    private static bool HasValidIds(RelayRequest request) =>
        request.Relays.Count <= BroadcastLimits.MaxRelays
        && request.Relays.All(IsValidId)
        && request.Forwarded.All(static batch => IsValidId(batch.Sender));

    private async Task ServeAsync(
        IAsyncStreamReader<RelayRequest> requests,
        IServerStreamWriter<RelayResponse> responses,
        CancellationToken canceled
    )
    {
        using var end = CancellationTokenSource.CreateLinkedTokenSource(canceled);
        if (!await requests.MoveNext(end.Token) || _isStopped)
        {
            throw new SwarmException(SwarmErrorCode.Unavailable, "the relay has stopped. Use another manager");
        }

        SwarmException.Require(IsValidId(requests.Current.Sender), "the sender ID is invalid");
        RelayCaller caller = Machine.Open(requests.Current, Now);
        var call = new Call(caller, responses, end);
        _calls.Add(caller, call);
        StartTimer();
        try
        {
            Wake(call);
            while (await requests.MoveNext(end.Token))
            {
                SwarmException.Require(HasValidIds(requests.Current), "the request has too many relays, or an invalid relay or sender ID");
                StartTimer();
                bool isUrgent = Machine.Receive(caller, requests.Current, Now);
                foreach (Call reader in isUrgent ? _calls.Values : (IEnumerable<Call>)[call])
                {
                    Wake(reader);
                }
            }
        }
        finally
        {
            _calls.Remove(caller);
            Machine.Close(caller, Now);
            await call.Writing;
        }
    }

    private void Wake(Call call)
    {
        if (call.Writing.IsCompleted && !call.Abort.IsCancellationRequested)
        {
            call.Writing = WriteAsync(call);
        }
    }

    private async Task WriteAsync(Call call)
    {
        try
        {
            while (_calls.ContainsKey(call.Caller) && Machine.Read(call.Caller, Now) is { } response)
            {
                await call.Responses.WriteAsync(response, call.Abort.Token);
            }
        }
        catch (Exception e)
            when (e is RpcException or OperationCanceledException or InvalidOperationException or IOException or SwarmException)
        {
            // The host will reconnect and, if it is no longer authorized, get the error then.
            mailbox.Post(() => Abort(call.Caller));
        }
    }

    private void Abort(RelayCaller caller) => _calls.GetValueOrDefault(caller)?.Abort.Cancel();

    private void StartTimer()
    {
        if (_timer is null && !_isStopped)
        {
            ResetLastHeard();
            _timer = mailbox.Time.CreateTimer(_ => mailbox.Post(Tick), null, BroadcastLimits.Tick, BroadcastLimits.Tick);
        }
    }

    private void ResetLastHeard()
    {
        foreach (RelayCaller caller in _calls.Keys)
        {
            caller.LastHeard = Now;
        }
    }

    private void Tick()
    {
        // A lone host sends no status updates while it is asleep.
        bool isAlone = _calls.Count == 1 && isOnlyNode();
        if (isAlone)
        {
            ResetLastHeard();
        }

        Machine.Tick(Now).ForEach(Abort);
        foreach (Call call in _calls.Values)
        {
            if (call.Caller.NeedsResponse)
            {
                Wake(call);
            }
        }

        if (Machine.IsEmpty || (isAlone && Machine.IsDrained))
        {
            _timer?.Dispose();
            _timer = null;
        }
    }

    private sealed record Call(RelayCaller Caller, IServerStreamWriter<RelayResponse> Responses, CancellationTokenSource Abort)
    {
        public Task Writing { get; set; } = Task.CompletedTask;
    }
}
