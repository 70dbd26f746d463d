// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Raft.Internal;

/// <summary>
/// A view of the leadership that expires after one election timeout without contact: with a quorum on the leader, or with the leader on
/// other members. It reads the clock on every access, so it is correct right after a process pause, and it does not wait for the state
/// machine to notice a loss. A leader whose contact has expired steps down. Thread-safe.
/// </summary>
/// <remarks>Intended for use by other Swarm packages only.</remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class LeaderContact
{
    private const ulong Always = long.MaxValue;
    private readonly Lock _gate = new();
    private readonly RaftNode _node;
    private readonly Action _changed;
    private readonly long _origin;

    // Only the decide queue uses these. Times are TimeSpan ticks since the origin.
    private readonly Dictionary<ulong, ulong> _heard = [];
    private readonly Func<ulong, ulong> _lastHeard;
    private ulong _turnStart;
    private bool _hasLapsed;
    private (ulong Leader, ulong Term) _reported;

    // The decide queue writes these under the lock.
    private ulong _leader;
    private ulong _term;
    private ulong _expiry;

    /// <summary>Attaches to a member that has not started yet.</summary>
    /// <param name="node">The member.</param>
    /// <param name="changed">Runs on the decide queue when the leader or the term has changed. It must not block or throw.</param>
    public LeaderContact(RaftNode node, Action changed)
    {
        ArgumentNullException.ThrowIfNull(node);
        ArgumentNullException.ThrowIfNull(changed);
        _node = node;
        _changed = changed;
        _origin = node.Time.GetTimestamp();
        _lastHeard = GetLastHeard;
        node.Deciding.Contact = this;
    }

    /// <summary>Gets the leader and its term, or zeros if there is no current leader.</summary>
    public (ulong Leader, ulong Term) Current
    {
        get
        {
            lock (_gate)
            {
                return _leader == 0 || _node.Inbox.IsClosed || Now >= _expiry ? default : (_leader, _term);
            }
        }
    }

    private ulong Now => (ulong)_node.Time.GetElapsedTime(_origin).Ticks;

    internal void BeginTurn(RawNode core)
    {
        _turnStart = Now;
        if (_leader == _node.Id && _turnStart >= _expiry)
        {
            // Responses that queued up during a pause must not revive the term.
            core.StepDown(_term);
        }
    }

    internal void Observe(in RaftMessage message)
    {
        // Other message types can be relayed, or come from a member that is campaigning.
        bool isContact =
            message.Type is MessageType.MsgApp or MessageType.MsgAppResp or MessageType.MsgHeartbeat or MessageType.MsgHeartbeatResp;
        if (isContact && message.Term == _term && _heard.ContainsKey(message.From))
        {
            _heard[message.From] = _turnStart;
        }
    }

    internal void Update(RawNode core)
    {
        lock (_gate)
        {
            // A reader may have seen the contact expire, even if this turn renews it.
            _hasLapsed |= _reported.Leader != 0 && Now >= _expiry;
            if (core.Leader != _leader || core.Term != _term)
            {
                _leader = core.Leader;
                _term = core.Term;
                _heard.Clear();
            }
            else if (_leader == _node.Id && Now >= _expiry)
            {
                // A reader may have seen the loss already. The next turn steps down.
                return;
            }

            ulong contact = _leader == _node.Id ? Majority.Reached(core.Configuration, _lastHeard) : GetLastHeard(_leader);
            _expiry = _node.Options.Core.CheckQuorum && contact < Always ? contact + (ulong)_node.ElectionTimeout.Ticks : Always;
        }
    }

    internal void ReportChange()
    {
        (ulong Leader, ulong Term) current = Current;
        if (current != _reported || _hasLapsed)
        {
            _hasLapsed = false;
            _reported = current;
            _changed();
        }
    }

    private ulong GetLastHeard(ulong id)
    {
        // A new leader or voter starts with a full timeout.
        _heard.TryAdd(id, _turnStart);
        return id == _node.Id ? Always : _heard[id];
    }
}
