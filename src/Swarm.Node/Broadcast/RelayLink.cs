// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc;

namespace Swarm.Hosting;

/// <summary>Maintains a streaming call to one manager's relay, reconnecting as needed. Use only on the runner's mailbox.</summary>
/// <param name="address">The manager's address, or empty for the in-process manager.</param>
internal sealed class RelayLink(BroadcastRunner runner, string address)
{
    private static readonly TimeSpan StatusInterval = 1.5 * BroadcastLimits.Tick;
    private static readonly TimeSpan DelayAfterRejection = TimeSpan.FromSeconds(3);

    // A manager takes a moment to recognize a newly joined host as a peer, so rejected calls are retried on every tick for this long.
    private static readonly TimeSpan AdmissionTime = TimeSpan.FromSeconds(3);

    // Message ages exclude network latency.
    private static readonly TimeSpan AgeMargin = TimeSpan.FromSeconds(1);

    private Call? _call;
    private RelayPosition? _position;
    private TimeSpan _notBefore;
    private TimeSpan? _firstRejected;

    public string Address => address;

    public bool IsLocal => address.Length == 0;

    /// <summary>Gets the time when the relay first responded to the current call, or null if no call is established.</summary>
    public TimeSpan? OpenSince => _call?.Opened;

    /// <summary>Gets the time when the relay last responded, or when this link was created.</summary>
    public TimeSpan LastResponse { get; private set; } = runner.Now;

    /// <summary>Gets or sets the last time that the cluster reported the manager as missing, or null if it never has.</summary>
    public TimeSpan? LastMissing { get; set; }

    /// <summary>Gets whether the manager has no relay, like a SwarmKit manager.</summary>
    public bool IsUnsupported { get; private set; }

    /// <summary>Gets whether the relay has asked this host to forward what it receives.</summary>
    public bool IsForwarder => _call is { IsForwarder: true };

    /// <summary>Gets whether the relay sends this host the messages of relays that it cannot reach.</summary>
    public bool IsDetour => _call is { IsDetour: true };

    /// <summary>
    /// Gets the number of calls that have closed since the relay last responded. Rejections within <c>AdmissionTime</c> count as one.
    /// </summary>
    public int Failures { get; private set; }

    public string Problem { get; private set; } = "the manager has not responded yet";

    /// <summary>Gets whether the relay has acknowledged that this process is shutting down.</summary>
    public bool HasEnded { get; private set; }

    /// <summary>Starts a call, cancels an unresponsive one, or sends a status update.</summary>
    public void Tick()
    {
        if (_call is not { } call)
        {
            if (!HasEnded && runner.Now >= _notBefore)
            {
                _call = new Call { LastHeard = runner.Now };
                runner.Mailbox.Observe(RunAsync(_call));
            }
        }
        else if (runner.Now - call.LastHeard >= BroadcastLimits.MaxSilence || call.Connection?.Generation != call.Generation)
        {
            call.End.Cancel();
        }
        else
        {
            call.NeedsStatus |= runner.Now - call.LastStatus >= StatusInterval;
            Send();
        }
    }

    /// <summary>Sends pending data. If a write is already in progress, its loop picks the data up.</summary>
    public void Send()
    {
        if (_call is { } call && call.Opened is not null && !call.IsWriting)
        {
            runner.Mailbox.Observe(WriteAsync(call));
        }
    }

    public void Close() => _call?.End.Cancel();

    /// <summary>Resets the silence timers so that a pause of this host is not blamed on the relay.</summary>
    public void OnWoken()
    {
        LastResponse = runner.Now;
        _call?.LastHeard = LastResponse;
    }

    private static bool IsCallError(Exception error) =>
        ManagerCalls.IsCallError(error) || error is InvalidOperationException or IOException;

    private async Task RunAsync(Call call)
    {
        try
        {
            call.Connection = runner.Connect(address);
            call.Generation = call.Connection.Generation;
            await ExchangeAsync(call, call.Connection);
            HasEnded = call.Epoch == BroadcastLimits.LastEpoch;
        }
        catch (Exception e) when (IsCallError(e))
        {
            SwarmException error = ManagerCalls.ToError(e);
            Problem = call.End.IsCancellationRequested ? "the manager is not responding" : error.Message;
            IsUnsupported = error.Code == SwarmErrorCode.Unimplemented;
            if (error.Code is SwarmErrorCode.PermissionDenied or SwarmErrorCode.Unimplemented)
            {
                OnRejected();
            }
        }

        call.End.Cancel();
        _call = null;
        Failures++;
        runner.Mailbox.Post(() => runner.OnClosed(this, call.Relay));
        await (call.Connection?.DisposeAsync() ?? ValueTask.CompletedTask);
    }

    private void OnRejected()
    {
        _firstRejected ??= runner.Now;
        bool isEarly = runner.Now - _firstRejected < AdmissionTime;
        _notBefore = runner.Now + (isEarly ? BroadcastLimits.Tick / 10 : DelayAfterRejection);
        Failures = isEarly ? 0 : Failures;
    }

    private async Task ExchangeAsync(Call call, IRpcConnection connection)
    {
        var client = new BroadcastRelay.BroadcastRelayClient(connection.Invoker);
        using AsyncDuplexStreamingCall<RelayRequest, RelayResponse> exchange = client.Exchange(cancellationToken: call.End.Token);
        call.Requests = exchange.RequestStream;
        try
        {
            long maxAge = (long)(runner.Now + AgeMargin).TotalMilliseconds;
            await call.Requests.WriteAsync(
                new RelayRequest
                {
                    Sender = runner.Outbox.Sender,
                    Position = _position,
                    MaxAgeMs = maxAge,
                    Hostname = runner.Hostname,
                }
            );
        }
        catch (Exception e) when (IsCallError(e))
        {
            // Reading the response stream surfaces the actual error.
        }

        while (await exchange.ResponseStream.MoveNext(call.End.Token))
        {
            RelayResponse response = exchange.ResponseStream.Current;
            call.LastHeard = runner.Now;
            LastResponse = call.LastHeard;
            call.NeedsStatus |= response.IsForwarder && !call.IsForwarder;
            call.IsForwarder = response.IsForwarder;
            call.IsDetour = response.IsDetoured;
            if (call.Opened is null)
            {
                call.Opened = runner.Now;
                call.Relay = response.Position.Relay;
                Failures = 0;
                runner.OnOpened(call.Relay, isResumed: call.Relay == _position?.Relay);
            }
            else
            {
                // The first response prompted a status, and the relay responds to each status.
                runner.OnAnnounced(this);
            }

            _position = response.Position;
            runner.Receive(response);
        }
    }

    private async Task WriteAsync(Call call)
    {
        call.IsWriting = true;
        try
        {
            while (CreateRequest(call) is { } request)
            {
                await call.Requests.WriteAsync(request);
                if (call.Epoch == BroadcastLimits.LastEpoch)
                {
                    await call.Requests.CompleteAsync();
                    return;
                }
            }

            call.IsWriting = false;
        }
        catch (Exception e) when (IsCallError(e))
        {
            // The response loop exits as well and handles the failure.
        }
    }

    private RelayRequest? CreateRequest(Call call)
    {
        var request = new RelayRequest();
        call.Index = runner.PublishesThrough(this) ? runner.Outbox.Read(call.Index, request.Batches) : call.Index;

        // Send the final status only after the outbox is drained.
        long epoch = runner.IsStopping && request.Batches.Count == 0 ? BroadcastLimits.LastEpoch : runner.Epoch;
        bool isForwarding = call.IsForwarder && !runner.IsStopping;
        if (isForwarding)
        {
            call.ForwardedIndex = runner.Receiver.Received.Read(call.ForwardedIndex, runner.Now, request.Forwarded);
        }

        if (call.NeedsStatus || epoch != call.Epoch)
        {
            if (isForwarding)
            {
                request.Forwarded.AddRange(runner.Receiver.DescribeLiveSenders(runner.Now));
            }

            request.Batches.Add(runner.Outbox.GetStatus(epoch));
            call.Epoch = epoch;
            call.NeedsStatus = false;
            call.LastStatus = runner.Now;
        }

        if (call.Relays != runner.Receiver.Relays)
        {
            call.Relays = runner.Receiver.Relays;
            request.Relays.AddRange(call.Relays);
        }

        return request.Batches.Count + request.Forwarded.Count + request.Relays.Count > 0 ? request : null;
    }

#pragma warning disable CA1001 // The token source has no timer.
    private sealed class Call
#pragma warning restore CA1001
    {
        public CancellationTokenSource End { get; } = new();

        public IRpcConnection? Connection { get; set; }

        public int Generation { get; set; }

        public IClientStreamWriter<RelayRequest> Requests { get; set; } = null!;

        public TimeSpan? Opened { get; set; }

        public string? Relay { get; set; }

        public TimeSpan LastHeard { get; set; }

        public TimeSpan LastStatus { get; set; }

        public bool NeedsStatus { get; set; } = true;

        public bool IsWriting { get; set; }

        public bool IsForwarder { get; set; }

        public bool IsDetour { get; set; }

        /// <summary>Gets or sets the next batch to forward. It never rewinds, so a call forwards each batch at most once.</summary>
        public long ForwardedIndex { get; set; }

        /// <summary>Gets or sets the relay list that this call last reported.</summary>
        public IReadOnlyList<string>? Relays { get; set; }

        /// <summary>Gets or sets the index of the next outbox batch. Each new call resends the whole outbox.</summary>
        public long Index { get; set; }

        /// <summary>Gets or sets the epoch of the last status.</summary>
        public long Epoch { get; set; }
    }
}
