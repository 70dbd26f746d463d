// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Tests.Simulation;

/// <content>Membership changes during faults.</content>
public sealed partial class RaftSimulation
{
    private void AddOne()
    {
        ConfState members = _invariants.Members;
        if (members.AllIds().Length >= 7 || Leader()?.Node is not { } leader)
        {
            return;
        }

        Fault("member added");
        _lastChange = _loop.Now;
        ulong id = members.Learners.FirstOrDefault(learner => _members.TryGetValue(learner, out SimulatedMember? m) && !m.IsLost);
        if (id == 0 || Chance(30))
        {
            id = GetSpareMember();
        }

        _members[id].KnownSinceJoin = [.. members.AllIds()];
        bool learner = !_mixed && Chance(30) && !members.Voters.Contains(id);

        // The address range is small, so addresses collide. The state machine's table then rejects the member, but the Raft group still
        // adds it.
        byte[] address = [(byte)_random.Next(16)];
        _ = leader.ChangeMembersAsync(new ConfChange(learner ? ConfChangeType.AddLearnerNode : ConfChangeType.AddNode, id, address));
    }

    /// <summary>Returns a process that belongs to no group: either a new one, or one that was rejected earlier.</summary>
    private ulong GetSpareMember()
    {
        HashSet<ulong> members = [.. _invariants.Members.AllIds()];
        foreach (SimulatedMember spare in _members.Values)
        {
            if (!members.Contains(spare.Id) && !_invariants.Removed.Contains(spare.Id) && !spare.IsLost && spare.IsUp)
            {
                return spare.Id;
            }
        }

        ulong id = _options.Wrapper?.NewMember(_nextMember, [.. _removed]) ?? _nextMember;
        _nextMember = id == _nextMember ? _nextMember + 1 : _nextMember;
        if (_members.TryGetValue(id, out SimulatedMember? before))
        {
            before.IsRetired = true;
            Crash(before, power: true);
            _removed.Remove(id);
            _invariants.Removed.Remove(id);
        }

        AddMember(id, _mixed && Chance(40), new RaftInitialState());
        return id;
    }

    private void RemoveOne()
    {
        ConfState members = _invariants.Members;
        ulong[] voters = [.. members.Voters];
        ulong lost = voters.FirstOrDefault(id => !_options.LostDirectories && _members[id].IsLost);
        if (
            Leader()?.Node is not { } leader
            || voters.Length == 0
            || (lost == 0 && voters.Length <= 3)
            || !AllReplaced()
            || _members.Values.Any(m => m.IsDamaged && m.Id != lost && !m.IsRetired)
        )
        {
            return;
        }

        ulong id = lost != 0 ? lost : voters[_random.Next(voters.Length)];
        Fault("member removed");
        _lastChange = _loop.Now;
        NoteRemoval(id, leader.ChangeMembersAsync(new ConfChange(ConfChangeType.RemoveNode, id)));
    }

    /// <summary>
    /// Stops a removed member's process after a delay. It keeps running until then because it may not know that it was removed, and the
    /// others may still need its vote.
    /// </summary>
    private void NoteRemoval(ulong id, Task removal) => _loop.After(Below(10 * Second), () =>
        {
            if (_invariants.Removed.Contains(id) && !_removed.Contains(id) && (_members[id].IsLost || AllKnowTheMembers()))
            {
                _removed.Add(id);
                _members[id].IsRetired = true;
                Crash(_members[id], power: true);
            }
            else if (!_recovering && !_removed.Contains(id) && (_invariants.Removed.Contains(id) || !removal.IsFaulted))
            {
                NoteRemoval(id, removal);
            }
        });

    private bool AllKnowTheMembers() =>
        _invariants
            .Members.AllIds()
            .All(id =>
                _members.TryGetValue(id, out SimulatedMember? m) && (m.IsLost || m.Machine?.Members.Equals(_invariants.Members) == true)
            );

    private void ChangeJointly()
    {
        ConfState members = _invariants.Members;
        if (_mixed || Leader()?.Node is not { } leader)
        {
            return;
        }

        if (members.VotersOutgoing.Count > 0)
        {
            _ = leader.ChangeMembersAsync(ConfChangeV2.Leave);
            return;
        }

        if (
            _members.Values.Any(static m => m.IsDamaged && !m.IsRetired)
            || members.AllIds().Length >= 7
            || members.Voters.Count < 3
            || !AllReplaced()
        )
        {
            return;
        }

        Fault("joint change");
        _lastChange = _loop.Now;
        ulong old = members.Voters[_random.Next(members.Voters.Count)];
        var change = new ConfChangeV2(
            [new ConfChangeSingle(ConfChangeType.RemoveNode, old), new ConfChangeSingle(ConfChangeType.AddNode, GetSpareMember())],
            !_options.LostDirectories && Chance(30) ? ConfChangeTransition.JointExplicit : ConfChangeTransition.Auto
        );
        NoteRemoval(old, leader.ChangeMembersAsync(change));
    }
}
