// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc;

namespace Swarm.Agent.Sessions;

/// <summary>
/// Maintains a session by selecting a manager, sending heartbeats and reporting changes to the node, managers, root certificates and keys.
/// Each attempt has a new epoch and connection. It opens the session stream and, after the first message, sends a heartbeat and opens the
/// log subscription and assignment streams. If any stream closes, the attempt is retried with exponential backoff and jitter. This state
/// machine is deterministic, uses no clock or I/O, and is not thread-safe.
/// </summary>
internal sealed class SessionMachine(SwarmAgentOptions options, ManagerPicker managers, SeededRandom random)
{
    // A session that lasts this long resets the backoff. The node must reconnect quickly because the leader replaces in-process tasks after
    // a one-second absence.
    private static readonly TimeSpan StableSessionDuration = TimeSpan.FromSeconds(1);

    // A new leader waits six heartbeat periods for a node. Backoff across all managers may use two, leaving the rest for unresponsive
    // managers to time out.
    private const int PeriodsPerRound = 2;

    private const int DescriptionIntervalsAsleep = 3;

    /// <summary>
    /// How long a heartbeat may stay unanswered if there is no other manager to try. The transport closes a dead connection much sooner.
    /// </summary>
    internal static readonly TimeSpan MaxHeartbeatWait = TimeSpan.FromMinutes(2);

    // Tasks are not scheduled until the managers learn that the executor works, so notice its recovery quickly.
    private static readonly TimeSpan ExecutorRetryInterval = TimeSpan.FromSeconds(1);

    private readonly List<SessionOutput> _outputs = [];

    // Addresses that have failed since a session last opened, oldest failure first.
    private readonly List<string> _failed = [];

    private Phase _phase = Phase.Stopped;
    private int _epoch;
    private string _sessionId = "";
    private ManagerPeer? _manager;
    private ManagerPeer? _readyManager;
    private TimeSpan _backoff;
    private TimeSpan _period;
    private DateTimeOffset? _openSince;
    private NodeDescription? _lastDescription;
    private bool _isExecutorDown;
    private bool _reopen;
    private bool _isAsleep;
    private bool _isLate;

    // When each action is due, or null if it is not scheduled.
    private DateTimeOffset? _retryAt;
    private DateTimeOffset? _responseDeadline;
    private DateTimeOffset? _heartbeatAt;
    private DateTimeOffset? _heartbeatDeadline;
    private DateTimeOffset? _describeAt;

    // The last reported values, kept to detect changes.
    private Node? _node;
    private IReadOnlyList<WeightedPeer> _peers = [];
    private IReadOnlyList<EncryptionKey> _keys = [];
    private ByteString _rootCa = ByteString.Empty;

    private enum Phase
    {
        Stopped,
        Waiting,
        Describing,
        Opening,
        Open,
    }

    /// <summary>Gets the time when the next <see cref="SessionInput.Ticked"/> is due, or null if no timer is needed.</summary>
    internal DateTimeOffset? NextDue =>
        Earliest(Earliest(Earliest(_retryAt, _responseDeadline), Earliest(_heartbeatAt, _heartbeatDeadline)), _describeAt);

    internal bool IsOpen => _phase == Phase.Open && !_isLate;

    /// <summary>Gets whether the description depends on nothing outside this process, so a sleeping node can poll it less often.</summary>
    internal bool HasStableDescription { get; init; }

    /// <summary>
    /// Gets the heartbeat timeout. It grows with the heartbeat period in large clusters, because a reconnect costs a busy manager far more
    /// than a late heartbeat.
    /// </summary>
    internal TimeSpan HeartbeatTimeout => _period * 0.75 > SwarmAgentOptions.RpcTimeout ? _period * 0.75 : SwarmAgentOptions.RpcTimeout;

    /// <summary>Gets the ID of the current or previous session, or an empty string if there is none.</summary>
    internal string SessionId => _sessionId;

    /// <summary>Processes one input.</summary>
    /// <param name="input">The input to process.</param>
    /// <returns>The actions to execute, in order.</returns>
    internal IReadOnlyList<SessionOutput> Step(SessionInput input, DateTimeOffset now)
    {
        _outputs.Clear();
        switch (input)
        {
            case SessionInput.Started when _phase == Phase.Stopped:
                Describe(now);
                break;
            case SessionInput.Stopped:
                CloseAttempt();
                _phase = Phase.Stopped;
                ClearTimers();
                break;
            case SessionInput.Ticked ticked:
                Tick(ticked.MaySleep, now);
                break;
            case SessionInput.Woken when _isAsleep && _phase == Phase.Open:
                _describeAt = Earliest(_describeAt, now + SwarmAgentOptions.DescriptionInterval);
                SendHeartbeat(now);
                break;
            case SessionInput.Reopen when _phase == Phase.Open:
                _reopen = true;
                _outputs.Add(new SessionOutput.ReadDescription());
                break;
            case SessionInput.DescriptionChanged when _phase == Phase.Open:
                _describeAt = now;
                break;
            case SessionInput.ManagersAdded added:
                OnManagersAdded(added.Addresses, now);
                break;
            case SessionInput.ManagerReady ready when _phase is Phase.Waiting or Phase.Describing or Phase.Opening:
                OnManagerReady(ready.Address, now);
                break;
            case SessionInput.Described described:
                _isExecutorDown = described.IsExecutorDown;
                OnDescribed(described.Description, now);
                RetryExecutorSoon(now);
                break;
            case SessionInput.MessageReceived received when received.Epoch == _epoch && _phase is Phase.Opening or Phase.Open:
                OnMessage(received.Message, now);
                break;
            case SessionInput.HeartbeatAcknowledged acknowledged when acknowledged.Epoch == _epoch && _phase == Phase.Open:
                _heartbeatDeadline = null;
                _period = acknowledged.Period > TimeSpan.Zero ? acknowledged.Period : SwarmDefaults.HeartbeatPeriod;
                _heartbeatAt = now + _period;
                if (_isLate)
                {
                    _isLate = false;
                    _outputs.Add(new SessionOutput.Resumed(_sessionId, _manager!.Value.Address));
                }

                break;
            case SessionInput.PartEnded ended when ended.Epoch == _epoch && _phase is Phase.Opening or Phase.Open:
                OnPartEnded(ended, now);
                break;
            default:
                break;
        }

        return [.. _outputs];
    }

    private void Tick(bool maySleep, DateTimeOffset now)
    {
        if (_retryAt <= now)
        {
            _retryAt = null;
            Describe(now);
        }

        if (_responseDeadline <= now)
        {
            SessionPart part = SessionPart.Session;
            string what = _phase == Phase.Describing ? "an executor did not describe the node" : "the manager did not respond";
            FailAttempt(part, StatusCode.DeadlineExceeded, $"{what} within {SwarmAgentOptions.RpcTimeout.TotalSeconds:0.###} s", now);
        }

        if (_heartbeatDeadline <= now)
        {
            OnHeartbeatLate(now);
        }

        if (_heartbeatAt <= now && maySleep)
        {
            _heartbeatAt = null;
            _isAsleep = true;
        }
        else if (_heartbeatAt <= now)
        {
            SendHeartbeat(now);
        }

        if (_describeAt <= now)
        {
            _describeAt =
                now + (SwarmAgentOptions.DescriptionInterval * (_isAsleep && HasStableDescription ? DescriptionIntervalsAsleep : 1));
            _outputs.Add(new SessionOutput.ReadDescription());
        }
    }

    // Reconnecting to the same manager would only add a handshake to its backlog. The call itself fails after MaxHeartbeatWait.
    private void OnHeartbeatLate(DateTimeOffset now)
    {
        string reason = $"the manager did not respond to a heartbeat within {HeartbeatTimeout.TotalSeconds:0.###} s";
        string address = _manager!.Value.Address;
        if (managers.Peers.Any(other => other.Peer.Address != address))
        {
            FailAttempt(SessionPart.Heartbeat, StatusCode.DeadlineExceeded, reason, now);
            return;
        }

        _heartbeatDeadline = now + HeartbeatTimeout;
        _isLate = true;
        _outputs.Add(new SessionOutput.Late($"manager {address}: {reason}"));
    }

    private void OnManagersAdded(IReadOnlyList<string> addresses, DateTimeOffset now)
    {
        // Make these managers eligible immediately, except for the one just tried, which could otherwise starve the rest.
        _failed.RemoveAll(address => addresses.Contains(address) && address != _manager?.Address);
        EndBackoff(now);
    }

    // Let an in-flight attempt finish. If abandoned, it could reach the leader late and replace the new session.
    private void OnManagerReady(string address, DateTimeOffset now)
    {
        _readyManager = new ManagerPeer("", address);
        _backoff = TimeSpan.Zero;
        EndBackoff(now);
    }

    private void EndBackoff(DateTimeOffset now)
    {
        if (_phase == Phase.Waiting)
        {
            _retryAt = null;
            Describe(now);
        }
    }

    private void Describe(DateTimeOffset now)
    {
        _phase = Phase.Describing;
        _responseDeadline = now + SwarmAgentOptions.RpcTimeout;
        _outputs.Add(new SessionOutput.ReadDescription());
    }

    private void OnDescribed(NodeDescription? description, DateTimeOffset now)
    {
        if (_phase == Phase.Describing)
        {
            _responseDeadline = null;
            Open(description, _readyManager ?? PickNext(), now);
            _readyManager = null;
        }
        else if (_phase == Phase.Open && _reopen)
        {
            // Keep the session ID and stay with the same manager, since another one might not respond.
            CloseAttempt();
            Open(description, _manager, now);
        }
        else if (_phase == Phase.Open && !Equals(description, _lastDescription))
        {
            // The manager accepts a description only on a new stream. Keep the old one open in the meantime so that the node stays READY.
            _lastDescription = description;
            _responseDeadline = now + SwarmAgentOptions.RpcTimeout;
            _outputs.Add(new SessionOutput.ReplaceStream(_epoch, _sessionId, description));
        }
    }

    // Use round-robin once all managers have failed, as they do without a leader. Random picks could keep missing the one that recovers
    // until the node is marked DOWN.
    private ManagerPeer? PickNext()
    {
        ManagerPeer[] failed =
        [
            .. managers.Peers.Select(static p => p.Peer).Where(p => _failed.Contains(p.Address)).OrderBy(p => _failed.IndexOf(p.Address)),
        ];
        return failed.Length > 0 && failed.Length == managers.Peers.Count ? failed[0] : managers.Pick(failed);
    }

    private void Open(NodeDescription? description, ManagerPeer? selected, DateTimeOffset now)
    {
        ClearTimers();
        _reopen = false;
        _epoch++;
        if (selected is not { } manager)
        {
            _phase = Phase.Opening;
            _manager = null;
            FailAttempt(SessionPart.Session, StatusCode.Unavailable, "no manager address is known", now, SwarmAgentOptions.NoManagerReason);
            return;
        }

        _phase = Phase.Opening;
        _lastDescription = description;
        _manager = manager;
        _responseDeadline = now + SwarmAgentOptions.RpcTimeout;
        _outputs.Add(new SessionOutput.Open(_epoch, manager.Address, _sessionId, description));
    }

    private void OnMessage(SessionMessage message, DateTimeOffset now)
    {
        bool first = _phase == Phase.Opening;
        if (first)
        {
            _phase = Phase.Open;
            _isLate = false;
            _readyManager = null;
            _failed.Clear();
            _openSince ??= now;
            _responseDeadline = null;
            _sessionId = message.SessionId;
            ManagerPeer manager = _manager!.Value;
            managers.ObserveSuccess(manager);
            _outputs.Add(new SessionOutput.Opened(_epoch, _sessionId, manager.Address));
        }
        else if (_responseDeadline is not null)
        {
            _responseDeadline = null;
            if (message.SessionId != _sessionId)
            {
                // The other streams still belong to the previous session.
                _sessionId = message.SessionId;
                FailAttempt(SessionPart.Session, StatusCode.Aborted, "the manager has replaced the session", now);
                return;
            }

            // The manager expects a heartbeat after each new stream.
            SendHeartbeat(now);
        }

        ReportChanges(message);
        if (first)
        {
            SendHeartbeat(now);
            _outputs.Add(new SessionOutput.OpenSubscriptions(_epoch));
            _outputs.Add(new SessionOutput.OpenAssignments(_epoch, _sessionId));

            // An incomplete description can now be filled in from the managers' stored copy.
            _describeAt = _lastDescription is null ? now : now + SwarmAgentOptions.DescriptionInterval;
            RetryExecutorSoon(now);
        }
    }

    private void RetryExecutorSoon(DateTimeOffset now)
    {
        if (_isExecutorDown && _phase == Phase.Open)
        {
            _describeAt = Earliest(_describeAt, now + ExecutorRetryInterval);
        }
    }

    private void ReportChanges(SessionMessage message)
    {
        if (message.Managers.Count > 0 && !message.Managers.SequenceEqual(_peers))
        {
            _peers = [.. message.Managers];
            _outputs.Add(new SessionOutput.ManagersChanged(_peers));
        }

        if (!message.RootCA.IsEmpty && message.RootCA != _rootCa)
        {
            _rootCa = message.RootCA;
            _outputs.Add(new SessionOutput.RootCaChanged(_rootCa));
        }

        if (message.Node is not null && !message.Node.Equals(_node))
        {
            _node = message.Node;
            _outputs.Add(new SessionOutput.NodeChanged(_node));
        }

        if (message.NetworkBootstrapKeys.Count > 0 && !message.NetworkBootstrapKeys.SequenceEqual(_keys))
        {
            _keys = [.. message.NetworkBootstrapKeys];
            _outputs.Add(new SessionOutput.KeysChanged(_keys));
        }
    }

    private void OnPartEnded(SessionInput.PartEnded ended, DateTimeOffset now)
    {
        if (ended.Part == SessionPart.Subscriptions && ended.Status == StatusCode.Unimplemented)
        {
            // Tolerate managers that have no log broker.
            return;
        }

        // The manager no longer recognizes this session. Clear the ID so that the next attempt re-registers the node.
        if (SwarmKitTexts.IsSessionUnknown(RpcErrors.ToErrorCode(ended.Status), ended.Detail))
        {
            _sessionId = "";
        }

        string reason = ended.Status == StatusCode.OK ? $"the manager closed the {Name(ended.Part)}" : ended.Detail;
        FailAttempt(ended.Part, ended.Status, reason, now, ended.ErrorReason);
    }

    private void FailAttempt(SessionPart part, StatusCode status, string reason, DateTimeOffset now, string? errorReason = null)
    {
        if (_phase is Phase.Opening or Phase.Open && _manager is { } manager)
        {
            managers.ObserveFailure(manager);
            _failed.Remove(manager.Address);
            _failed.Add(manager.Address);
            reason = reason.Contains(manager.Address, StringComparison.Ordinal) ? reason : $"manager {manager.Address}: {reason}";
        }

        CloseAttempt();
        ClearTimers();

        // Reset the backoff only after a stable session. A manager may accept sessions and then drop them immediately or, if overloaded,
        // stop responding.
        TimeSpan minWorkingTime = status == StatusCode.DeadlineExceeded ? options.MaxBackoff : StableSessionDuration;
        if (now - _openSince >= minWorkingTime)
        {
            _backoff = TimeSpan.Zero;
        }

        _openSince = null;

        // As in SwarmKit, each step doubles the backoff and adds the initial delay: 100 ms, 300 ms, 700 ms.
        _backoff =
            SwarmAgentOptions.InitialBackoff + ExponentialBackoff.GetNext(_backoff, GetMaxBackoff() - SwarmAgentOptions.InitialBackoff);
        TimeSpan wait = random.NextTimeSpan(TimeSpan.Zero, _backoff);
        _phase = Phase.Waiting;
        _retryAt = now + wait;
        _outputs.Add(new SessionOutput.Lost(part, status, reason, wait, errorReason));
    }

    private TimeSpan GetMaxBackoff()
    {
        TimeSpan period = _period > TimeSpan.Zero ? _period : SwarmDefaults.HeartbeatPeriod;
        TimeSpan share = period * PeriodsPerRound / Math.Max(managers.Peers.Count, 1);
        return TimeSpan.FromTicks(Math.Clamp(share.Ticks, SwarmAgentOptions.InitialBackoff.Ticks, options.MaxBackoff.Ticks));
    }

    private void CloseAttempt()
    {
        if (_phase is Phase.Opening or Phase.Open && _manager is not null)
        {
            _outputs.Add(new SessionOutput.Close(_epoch));
        }
    }

    private void SendHeartbeat(DateTimeOffset now)
    {
        _isAsleep = false;
        _heartbeatAt = null;
        _heartbeatDeadline = now + HeartbeatTimeout;
        _outputs.Add(new SessionOutput.SendHeartbeat(_epoch, _sessionId));
    }

    private void ClearTimers() => _retryAt = _responseDeadline = _heartbeatAt = _heartbeatDeadline = _describeAt = null;

    private static string Name(SessionPart part) =>
        part switch
        {
            SessionPart.Assignments => "assignment stream",
            SessionPart.Subscriptions => "log subscription stream",
            _ => "session",
        };

    private static DateTimeOffset? Earliest(DateTimeOffset? a, DateTimeOffset? b) => a is null || b < a ? b : a;
}
