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
/// Keeps a session with one of the managers. Selects the manager, sends heartbeats, and reports changes of the node, the managers, the root
/// certificates and the keys. Each attempt has its own epoch number and one connection. It first opens the session stream. After the first
/// message, it sends a heartbeat and opens the streams of log subscriptions and assignments. If any stream ends, the attempt ends. The next
/// attempt starts after a random delay. The limit of this delay grows with each failure. Deterministic state machine without clock or I/O.
/// Not thread-safe.
/// </summary>
internal sealed class SessionMachine(SwarmAgentOptions options, ManagerPicker managers, SeededRandom random)
{
    // The leader replaces the tasks inside this program if the node is away for one second. So the node must return quickly after it
    // has lost a session that worked.
    private static readonly TimeSpan WorkingSession = TimeSpan.FromSeconds(1);

    // A new leader waits six heartbeat periods for a node. The delays between the attempts on all managers may use two of them. The rest is
    // for the timeouts of silent managers.
    private const int PeriodsPerRound = 2;

    private const int DescriptionIntervalsAsleep = 3;

    private readonly List<SessionOutput> _outputs = [];

    // The addresses that have failed since a session last opened. The oldest failure is first.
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
    private bool _reopen;
    private bool _isAsleep;

    // The times of the next actions. Null means that no action is planned.
    private DateTimeOffset? _retryAt;
    private DateTimeOffset? _responseDeadline;
    private DateTimeOffset? _heartbeatAt;
    private DateTimeOffset? _heartbeatDeadline;
    private DateTimeOffset? _describeAt;

    // The values that were reported last. Only changes are reported.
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

    /// <summary>The time of the next <see cref="SessionInput.Ticked"/>. Null if no timer is needed.</summary>
    internal DateTimeOffset? NextDue =>
        Earliest(Earliest(Earliest(_retryAt, _responseDeadline), Earliest(_heartbeatAt, _heartbeatDeadline)), _describeAt);

    internal bool IsOpen => _phase == Phase.Open;

    /// <summary>Gets whether the description depends on nothing outside this process, so a sleeping node can poll it less often.</summary>
    internal bool HasStableDescription { get; init; }

    /// <summary>
    /// The timeout of a heartbeat. Large clusters have longer periods. Their nodes wait longer, because a new connection costs a busy
    /// manager much more than a late heartbeat.
    /// </summary>
    internal TimeSpan HeartbeatTimeout => _period * 0.75 > options.RpcTimeout ? _period * 0.75 : options.RpcTimeout;

    /// <summary>The id of the current or previous session. Empty if there was none.</summary>
    internal string SessionId => _sessionId;

    /// <summary>Processes one input.</summary>
    /// <param name="input">What happened.</param>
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
                _describeAt = Earliest(_describeAt, now + options.DescriptionInterval);
                SendHeartbeat(now);
                break;
            case SessionInput.Reopen when _phase == Phase.Open:
                _reopen = true;
                _outputs.Add(new SessionOutput.ReadDescription());
                break;
            case SessionInput.ManagersAdded added:
                OnManagersAdded(added.Addresses, now);
                break;
            case SessionInput.ManagerReady ready when _phase is Phase.Waiting or Phase.Describing or Phase.Opening:
                OnManagerReady(ready.Address, now);
                break;
            case SessionInput.Described described:
                OnDescribed(described.Description, now);
                break;
            case SessionInput.MessageReceived received when received.Epoch == _epoch && _phase is Phase.Opening or Phase.Open:
                OnMessage(received.Message, now);
                break;
            case SessionInput.HeartbeatAcknowledged acknowledged when acknowledged.Epoch == _epoch && _phase == Phase.Open:
                _heartbeatDeadline = null;
                _period = acknowledged.Period > TimeSpan.Zero ? acknowledged.Period : SwarmDefaults.HeartbeatPeriod;
                _heartbeatAt = now + _period;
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
            string what = _phase == Phase.Describing ? "an executor did not describe its part of the node" : "the manager did not respond";
            FailAttempt(part, StatusCode.DeadlineExceeded, $"{what} within {options.RpcTimeout.TotalSeconds:0.###} s", now);
        }

        if (_heartbeatDeadline <= now)
        {
            string reason = $"the manager did not respond to a heartbeat within {HeartbeatTimeout.TotalSeconds:0.###} s";
            FailAttempt(SessionPart.Heartbeat, StatusCode.DeadlineExceeded, reason, now);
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
            _describeAt = now + (options.DescriptionInterval * (_isAsleep && HasStableDescription ? DescriptionIntervalsAsleep : 1));
            _outputs.Add(new SessionOutput.ReadDescription());
        }
    }

    private void OnManagersAdded(IReadOnlyList<string> addresses, DateTimeOffset now)
    {
        // They do not wait for their turn. But the manager of the last attempt must not keep the agent from all others.
        _failed.RemoveAll(address => addresses.Contains(address) && address != _manager?.Address);
        EndBackoff(now);
    }

    // An attempt that has begun continues. If it reached the leader after the next one, it would replace the new session.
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
        _responseDeadline = now + options.RpcTimeout;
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
            // The session keeps its id. It also keeps its manager, because another manager may not respond.
            CloseAttempt();
            Open(description, _manager, now);
        }
        else if (_phase == Phase.Open && !Equals(description, _lastDescription))
        {
            // The manager accepts a description only on a new stream. The old stream stays open until then, so the node stays READY.
            _lastDescription = description;
            _responseDeadline = now + options.RpcTimeout;
            _outputs.Add(new SessionOutput.ReplaceStream(_epoch, _sessionId, description));
        }
    }

    // Without a leader, all managers fail. A random choice could then miss the one that works again, until the node is DOWN.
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
        _responseDeadline = now + options.RpcTimeout;
        _outputs.Add(new SessionOutput.Open(_epoch, manager.Address, _sessionId, description));
    }

    private void OnMessage(SessionMessage message, DateTimeOffset now)
    {
        bool first = _phase == Phase.Opening;
        if (first)
        {
            _phase = Phase.Open;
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
                // The other streams belong to the former session.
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

            // Now the agent knows what the managers stored. It can complete the description with it.
            _describeAt = _lastDescription is null ? now : now + options.DescriptionInterval;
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
            // Managers without a log broker are also supported.
            return;
        }

        // The manager no longer knows this session. With an empty id, the next attempt registers the node again.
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

        // A manager can accept each session, and end it immediately. An overloaded manager can accept it, and then not respond.
        TimeSpan minWorkingTime = status == StatusCode.DeadlineExceeded ? options.MaxBackoff : WorkingSession;
        if (now - _openSince >= minWorkingTime)
        {
            _backoff = TimeSpan.Zero;
        }

        _openSince = null;

        // As in SwarmKit, each step adds the first delay: 100 ms, 300 ms, 700 ms.
        _backoff = options.InitialBackoff + ExponentialBackoff.GetNext(_backoff, GetMaxBackoff() - options.InitialBackoff);
        TimeSpan wait = random.NextTimeSpan(TimeSpan.Zero, _backoff);
        _phase = Phase.Waiting;
        _retryAt = now + wait;
        _outputs.Add(new SessionOutput.Lost(part, status, reason, wait, errorReason));
    }

    private TimeSpan GetMaxBackoff()
    {
        TimeSpan period = _period > TimeSpan.Zero ? _period : SwarmDefaults.HeartbeatPeriod;
        TimeSpan share = period * PeriodsPerRound / Math.Max(managers.Peers.Count, 1);
        return TimeSpan.FromTicks(Math.Clamp(share.Ticks, options.InitialBackoff.Ticks, options.MaxBackoff.Ticks));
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
            SessionPart.Assignments => "stream of assignments",
            SessionPart.Subscriptions => "stream of log subscriptions",
            _ => "session",
        };

    private static DateTimeOffset? Earliest(DateTimeOffset? a, DateTimeOffset? b) => a is null || b < a ? b : a;
}
