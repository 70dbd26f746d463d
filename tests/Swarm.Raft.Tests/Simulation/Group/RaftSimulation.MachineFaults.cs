// SPDX-License-Identifier: Apache-2.0
using Swarm.Raft.Storage;

namespace Swarm.Raft.Tests.Simulation;

/// <content>Machine faults: crashes, disks and clocks.</content>
public sealed partial class RaftSimulation
{
    /// <summary>Kills a process. The operating system keeps running.</summary>
    private void Kill() => Crash("kill", power: false);

    private void CutPower() => Crash("power cut", power: true);

    private void Crash(string kind, bool power)
    {
        if (SelectMemberToFail() is { } member)
        {
            Fault(kind);
            member.Trace(kind);
            Crash(member, power);
            RestartLater(member);
        }
    }

    /// <summary>Occasionally crashes a new leader, which often has entries that no other member has.</summary>
    private void CrashNewLeader(SimulatedMember leader)
    {
        if (_newLeaderCrashPercent == 0 || _recovering || !Chance(_newLeaderCrashPercent))
        {
            return;
        }

        if (_newLeadersWrite)
        {
            // Later leaders have to deal with its uncommitted entries.
            Write(leader, Between(1, 6));
        }

        CrashLater(leader, "new leader crashes", Below((Chance(50) ? 6 : 25) * _network.Delay));
    }

    private void CrashLater(SimulatedMember member, string kind, long after)
    {
        int life = member.Generation;
        _loop.After(after, () =>
        {
            if (member.Generation == life && member.IsUp && !_recovering)
            {
                Fault(kind);
                Crash(member, Chance(50));
                RestartLater(member);
            }
        });
    }

    private void RestartLater(SimulatedMember member)
    {
        int life = member.Generation;
        _loop.After(Below((Chance(70) ? 1 : 8) * Second * (_mixed ? 5 : 1)), () =>
        {
            if (member.Generation == life && IsCurrent(member))
            {
                member.Files.Capacity = long.MaxValue;
                Start(member);
            }
        });
    }

    private void LosePowerInACall()
    {
        if (SelectMemberToFail() is { } member)
        {
            Fault("torn write");
            member.PowerLossIn = Between(1, 12);
        }
    }

    private void DriftClock()
    {
        if (AnyUp() is { Clock: { } clock })
        {
            Fault("drifting clock");
            clock.Rate = DrawRate();
        }
    }

    private void Stall()
    {
        if (AnyUp() is { } member)
        {
            Fault("pause");
            member.StalledUntil = _loop.Now + Below((Chance(70) ? 2 : 8) * Second * (_mixed ? 5 : 1));
            member.Trace("pauses");
        }
    }

    private void FillDisk()
    {
        if (SelectMemberToFail() is { } member)
        {
            Fault("full disk");
            member.Files.Capacity = member.Files.Bytes + _random.Next(3000);
            _loop.After(5 * Second, () => member.Files.Capacity = long.MaxValue);
        }
    }

    private void FailFlush() => Fail("failing flush", DiskOperation.Flush);

    private void FailDisk() => Fail("failing disk", null);

    private void Fail(string kind, DiskOperation? operation)
    {
        if (SelectMemberToFail() is { } member)
        {
            Fault(kind);
            member.FailureIn = Between(1, 10);
            member.FailingOperation = operation;
        }
    }

    private void SlowDisk()
    {
        if (AnyUp() is { } member)
        {
            Fault("slow disk");
            member.DiskSlowness = Between(2, 300);
            _loop.After(Below(4 * Second), () => member.DiskSlowness = 1);
        }
    }

    private void CorruptFile()
    {
        if (AnyUp() is { } member)
        {
            CorruptLater(member, static () => { });
        }
    }

    /// <summary>
    /// One member misses some entries, a second loses them, and the leader, which has the only other copy, goes down for a while.
    /// </summary>
    private void CorruptBesideAMemberThatIsBehind()
    {
        SimulatedMember[] followers = [.. _members.Values.Where(m => m.IsUp && m != Leader())];
        if (Leader() is not { } leader || followers.Length < 2)
        {
            return;
        }

        SimulatedMember behind = followers[0];
        Crash(behind, power: false);
        _loop.After(6 * Second, () => Start(behind));
        CorruptLater(followers[^1], () =>
        {
            Fault("damage beside a member that is behind");
            Crash(leader, power: false);
            _loop.After(Below(20 * Second), () => Start(leader));
            Start(behind);
        });
    }

    private void CorruptLater(SimulatedMember member, Action then)
    {
        SimulatedDisk earlier = member.Files.Copy(seed: 1);
        _loop.After(Below(5 * Second), () =>
        {
            if (_recovering || !member.IsUp || !CanCorrupt(member))
            {
                return;
            }

            bool power = Chance(30);
            Crash(member, power);
            member.Damage = DiskCorruption.Inject(member.Files, [Directory], earlier, afterPowerFailure: power, _random);
            Fault($"file {member.Damage.Kind}");
            member.Trace($"{member.Damage}");
            RestartLater(member);
            then();
        });
    }

    // Only a minority may be corrupted, in every configuration that some member still uses. Learners count too, because a later change can
    // promote them.
    private bool CanCorrupt(SimulatedMember member)
    {
        ConfState members = _invariants.Members;
        bool areKnown = members
            .AllIds()
            .All(id =>
                _members.TryGetValue(id, out SimulatedMember? m)
                && (m.IsLost || m.IsDamaged || _invariants.GetMembersFrom(m.Shadow.Committed).Count() == 1)
            );
        return areKnown
            && !members.IsJoint
            && members.IsMember(member.Id)
            && _loop.Now - _lastChange > 10 * Second
            && 2 * members.AllIds().Count(id => id == member.Id || !HasDirectory(id)) < members.Voters.Count
            && (!_options.LostDirectories || KeepsFirst(member));
    }
}
