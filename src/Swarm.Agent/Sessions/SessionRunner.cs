// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Swarm.Agent.Internal;
using Swarm.Api;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Agent.Sessions;

/// <summary>
/// Opens connections and streams and makes calls on behalf of <see cref="SessionMachine"/>. Runs only in the agent's mailbox.
/// </summary>
internal sealed partial class SessionRunner
{
    private readonly SwarmAgentOptions _options;
    private readonly SessionMachine _machine;
    private readonly IRpcConnector _connector;
    private readonly Mailbox _mailbox;
    private readonly ISessionEvents _events;
    private readonly ILogger _logger;
    private readonly MonotonicClock _clock;
    private readonly MailboxTimer _timer;
    private readonly Queue<SessionInput> _inputs = new();
    private SessionConnection? _connection;
    private bool _isStepping;
    private bool _isDescribing;
    private bool _mustDescribeAgain;
    private bool _mustProbe;

    internal SessionRunner(
        SwarmAgentOptions options,
        SessionMachine machine,
        IRpcConnector connector,
        Mailbox mailbox,
        ISessionEvents events,
        ILogger logger
    )
    {
        _options = options;
        _machine = machine;
        _connector = connector;
        _mailbox = mailbox;
        _events = events;
        _logger = logger;
        _clock = new MonotonicClock(mailbox.Time);
        _timer = new MailboxTimer(mailbox, () => _clock.Now, () => Step(new SessionInput.Ticked(options.TrySleep(Wake))));
    }

    internal void Start() => Step(new SessionInput.Started());

    internal void Reopen() => Step(new SessionInput.Reopen());

    internal void DescriptionChanged()
    {
        // A description that is being read may predate the change.
        _mustDescribeAgain = _isDescribing;
        Step(new SessionInput.DescriptionChanged());
    }

    internal void ManagersAdded(IReadOnlyList<string> addresses) => Step(new SessionInput.ManagersAdded(addresses));

    internal void ManagerReady(string address) => Step(new SessionInput.ManagerReady(address));

    internal void Stop()
    {
        Step(new SessionInput.Stopped());
        _timer.Stop();
    }

    /// <summary>
    /// Notifies the manager that this node is shutting down, if a session is open. A manager that misses or does not support the
    /// notification detects the node's absence later.
    /// </summary>
    /// <param name="grace">The maximum time the node's tasks may take to stop.</param>
    /// <returns>A task that completes when the manager acknowledges the notification or the call fails.</returns>
    internal Task AnnounceShutdownAsync(TimeSpan grace) =>
        AnnounceAsync(
            async (connection, options) =>
            {
                Api.Ext.CapabilitiesResponse peer = await connection.Peer.CapabilitiesAsync(new Api.Ext.CapabilitiesRequest(), options);

                // The session may have closed during the await, leaving the connection unusable.
                connection.Closed.ThrowIfCancellationRequested();
                if (peer.Features.Contains(NodeProcesses.DepartureFeature))
                {
                    var request = new Api.Ext.AnnounceRequest { SessionId = connection.SessionId, Grace = Duration.FromTimeSpan(grace) };
                    await connection.Shutdown.AnnounceAsync(request, options);
                }
            }
        );

    /// <summary>
    /// Notifies the manager that this node is restarting and its tasks will keep running. Otherwise behaves like
    /// <see cref="AnnounceShutdownAsync"/>.
    /// </summary>
    internal Task AnnounceRestartAsync() =>
        AnnounceAsync(
            static async (connection, options) =>
                await connection.Shutdown.AnnounceRestartAsync(new Api.Ext.AnnounceRequest { SessionId = connection.SessionId }, options)
        );

    private async Task AnnounceAsync(Func<SessionConnection, CallOptions, Task> announce)
    {
        if (!_machine.IsOpen || _connection is not { } connection)
        {
            return;
        }

        DateTime deadline = (_mailbox.Time.GetUtcNow() + SwarmAgentOptions.RpcTimeout).UtcDateTime;
        try
        {
            await announce(connection, new CallOptions(deadline: deadline, cancellationToken: connection.Closed));
        }
        catch (RpcException e) when (e.StatusCode == StatusCode.Unimplemented)
        {
            // SwarmKit managers do not support this call.
        }
        catch (RpcException e)
        {
            LogNotAnnounced(_logger, RpcErrors.ToSwarmException(e).Message);
        }
        catch (OperationCanceledException)
        {
            // The session closed. A shutdown will be announced again in the next session.
        }
    }

    private void Wake() => _mailbox.Post(() => Step(new SessionInput.Woken()));

    // Executing an output can raise a new input. Queue it so that the previous input's outputs all run first.
    private void Step(SessionInput input)
    {
        _inputs.Enqueue(input);
        if (_isStepping)
        {
            return;
        }

        _isStepping = true;
        while (_inputs.TryDequeue(out SessionInput? next))
        {
            foreach (SessionOutput output in _machine.Step(next, _clock.Now))
            {
                Execute(output);
            }
        }

        _isStepping = false;
        _timer.Set(_machine.NextDue);
    }

    private void Execute(SessionOutput output)
    {
        switch (output)
        {
            case SessionOutput.ReadDescription:
                _mailbox.Observe(DescribeInBackgroundAsync());
                break;
            case SessionOutput.Open open:
                Open(open);
                break;
            case SessionOutput.ReplaceStream replace:
                OpenStream(replace.SessionId, replace.Description);
                break;
            case SessionOutput.Close:
                _mailbox.Observe(CloseAsync());
                break;
            case SessionOutput.SendHeartbeat heartbeat:
                Call(SessionPart.Heartbeat, connection => HeartbeatAsync(connection, heartbeat.SessionId));
                break;
            case SessionOutput.OpenSubscriptions:
                Call(SessionPart.Subscriptions, _events.FollowSubscriptionsAsync);
                break;
            case SessionOutput.OpenAssignments:
                Call(SessionPart.Assignments, _events.FollowAssignmentsAsync);
                break;
            case SessionOutput.Opened opened:
                _connection!.SessionId = opened.SessionId;
                _mustProbe = false;
                if (_options.Networks is not null)
                {
                    _connection.ShareStream(_mailbox);
                }

                LogOpened(_logger, opened.SessionId, opened.Manager);
                _events.OnOpened(_connection, opened.Manager);
                break;
            case SessionOutput.Lost lost:
                _mustProbe = true;
                LogLost(_logger, lost.Part, lost.Status, lost.Reason.TrimEnd('.'), lost.Wait.TotalSeconds);
                _events.OnLost(lost);
                break;
            default:
                _events.OnChanged(output);
                break;
        }
    }

    private async Task DescribeInBackgroundAsync()
    {
        if (_isDescribing)
        {
            return;
        }

        _isDescribing = true;
        NodeDescription? description = await _events.DescribeAsync();
        _isDescribing = false;
        Step(new SessionInput.Described(description, _events.IsExecutorDown));
        if (_mustDescribeAgain)
        {
            DescriptionChanged();
        }
    }

    private void Open(SessionOutput.Open open)
    {
        try
        {
            _connection = SessionConnection.Open(open.Epoch, _connector.Connect(open.Manager, SwarmAgentOptions.ManagerServerName), Step);
        }
        catch (SwarmException e)
        {
            Step(new SessionInput.PartEnded(open.Epoch, SessionPart.Session, StatusCode.Unavailable, e.Message));
            return;
        }

        OpenStream(open.SessionId, open.Description);
    }

    private void OpenStream(string sessionId, NodeDescription? description)
    {
        var request = new SessionRequest { Description = description, SessionId = sessionId };
        _connection!.LatestRequest = request;
        Call(SessionPart.Session, connection => SessionAsync(connection, request));
    }

    private async Task CloseAsync()
    {
        if (_connection is { } connection)
        {
            _connection = null;
            _events.OnClosed();
            await connection.DisposeAsync();
        }
    }

    // Defer to a later mailbox turn, because the call could raise an input during the current step.
    private void Call(SessionPart part, Func<SessionConnection, Task<bool>> call)
    {
        if (_connection is { } connection)
        {
            _mailbox.Post(() => RunAsync(connection, part, call));
        }
    }

    // Wraps every stream and call so that the state machine learns of any failure.
    private async Task RunAsync(SessionConnection connection, SessionPart part, Func<SessionConnection, Task<bool>> call)
    {
        if (connection.Closed.IsCancellationRequested)
        {
            return;
        }

        StatusCode status = StatusCode.OK;
        string detail = "";
        string? errorReason = null;
        try
        {
            if (await call(connection))
            {
                return;
            }
        }
        catch (RpcException e)
        {
            SwarmException error = RpcErrors.ToSwarmException(e);
            status = e.StatusCode;
            detail = error.Message;
            errorReason = error.Reason;
        }
        catch (Exception e) when (e is OperationCanceledException or ObjectDisposedException)
        {
            // A stream throws ObjectDisposedException if it is read after its connection was closed.
            status = StatusCode.Cancelled;
            detail = "canceled";
        }
        catch (SwarmException e)
        {
            status = StatusCode.Unavailable;
            detail = e.Message;
        }
        catch (Exception e)
        {
            LogUnexpectedError(_logger, e, part);
            status = StatusCode.Internal;
            detail = e.Message;
        }

        if (!connection.Closed.IsCancellationRequested)
        {
            connection.PartEnded(part, status, detail, errorReason);
        }
    }

    private async Task<bool> SessionAsync(SessionConnection connection, SessionRequest request)
    {
        // A session request marks the node READY, and is small enough to pass an MTU black hole that drops assignments or statuses.
        // Without the probe, each retry would keep such a node from going DOWN, and its tasks would never be rescheduled.
        if (_mustProbe)
        {
            await MtuProbe.SendAsync(connection.Invoker, _mailbox.Time.GetUtcNow() + SwarmAgentOptions.RpcTimeout, connection.Closed);
        }

        using AsyncServerStreamingCall<SessionMessage> call = connection.Dispatcher.Session(request, cancellationToken: connection.Closed);
        try
        {
            while (await call.ResponseStream.MoveNext(connection.Closed))
            {
                if (!IsReplaced())
                {
                    connection.UseStream(call);
                    connection.Report(new SessionInput.MessageReceived(connection.Epoch, call.ResponseStream.Current));
                }
            }
        }
        catch (Exception e) when (IsReplaced() && e is RpcException or OperationCanceledException or ObjectDisposedException)
        {
            // The stream was replaced, and either the manager or the new stream closed it.
        }

        return IsReplaced();

        bool IsReplaced() => !ReferenceEquals(connection.LatestRequest, request);
    }

    private async Task<bool> HeartbeatAsync(SessionConnection connection, string sessionId)
    {
        // The state machine gives up sooner if it has another manager to try.
        DateTime deadline = (_mailbox.Time.GetUtcNow() + SessionMachine.MaxHeartbeatWait).UtcDateTime;
        HeartbeatResponse response = await connection.Dispatcher.HeartbeatAsync(
            new HeartbeatRequest { SessionId = sessionId },
            deadline: deadline,
            cancellationToken: connection.Closed
        );
        connection.Report(
            new SessionInput.HeartbeatAcknowledged(connection.Epoch, response.Period.OrDefault(SwarmDefaults.HeartbeatPeriod))
        );
        return true;
    }

    [LoggerMessage(
        EventId = 105,
        EventName = "SessionOpened",
        Level = LogLevel.Debug,
        Message = "Session {SessionId} opened with manager {Manager}"
    )]
    private static partial void LogOpened(ILogger logger, string sessionId, string manager);

    [LoggerMessage(
        EventId = 106,
        EventName = "SessionLost",
        Level = LogLevel.Debug,
        Message = "The session failed ({Part}, {Status}): {Reason}. Retrying in {Wait:0.0} s"
    )]
    private static partial void LogLost(ILogger logger, SessionPart part, StatusCode status, string reason, double wait);

    [LoggerMessage(EventId = 107, EventName = "UnexpectedSessionError", Level = LogLevel.Error, Message = "Unexpected error in {Part}")]
    private static partial void LogUnexpectedError(ILogger logger, Exception error, SessionPart part);

    [LoggerMessage(
        EventId = 116,
        EventName = "NotAnnounced",
        Level = LogLevel.Information,
        Message = "Failed to notify the manager that this node is stopping: {Reason}"
    )]
    private static partial void LogNotAnnounced(ILogger logger, string reason);
}

/// <summary>The callbacks that a <see cref="SessionRunner"/> uses.</summary>
internal interface ISessionEvents
{
    /// <summary>Gets whether an executor failed to supply its part of the latest description.</summary>
    bool IsExecutorDown { get; }

    /// <summary>Gets the node description, or null if a component has not supplied its part yet. Does not throw.</summary>
    Task<NodeDescription?> DescribeAsync();

    /// <summary>Called when the session opens.</summary>
    void OnOpened(SessionConnection connection, string manager);

    /// <summary>Called before a failed or replaced connection is closed.</summary>
    void OnClosed();

    /// <summary>Called when the session fails or cannot be opened.</summary>
    void OnLost(SessionOutput.Lost lost);

    /// <summary>Called when the manager sends an updated node, manager list, root certificate or key, or stops or resumes answering.</summary>
    void OnChanged(SessionOutput output);

    /// <summary>Reads the assignment stream until it closes.</summary>
    /// <returns>False if the session should close along with the stream.</returns>
    Task<bool> FollowAssignmentsAsync(SessionConnection connection);

    /// <summary>Reads the log subscription stream until it closes.</summary>
    /// <returns>False if the session should close along with the stream.</returns>
    Task<bool> FollowSubscriptionsAsync(SessionConnection connection);
}
