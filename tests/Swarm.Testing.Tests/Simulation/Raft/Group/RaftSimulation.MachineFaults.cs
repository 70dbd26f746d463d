// SPDX-License-Identifier: Apache-2.0
using Swarm.Raft.Storage;

namespace Swarm.Testing.Tests;

/// <content>Faults of machines: crashes, disks and clocks.</content>
public sealed partial class RaftSimulation
{
    /// <summary>Ends a process. Its operating system continues.</summary>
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

    /// <summary>Sometimes crashes a new leader. A new leader often has entries that no other member has.</summary>
    private void CrashNewLeader(SimulatedMember leader)
    {
        if (_newLeaderCrashPercent == 0 || _recovering || !Chance(_newLeaderCrashPercent))
        {
            return;
        }

        if (_newLeadersWrite)
        {
            // The next leaders must handle its uncommitted entries.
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

    /// <summary>
    /// Flips a bit on a disk. All other disks must be intact, because fewer than a majority can be lost. The process ends at the same time,
    /// so that the damage is found soon.
    /// </summary>
    private void FlipBit()
    {
        bool isComplete = _options.LostDirectories
            ? !_invariants.Members.IsJoint && _invariants.Members.Voters.All(HasDirectory)
            : _members.Values.All(static m => !m.IsLost && !m.IsFlipped);
        bool quiet = isComplete && _loop.Now - _lastChange > 10 * Second;
        if (
            !quiet
            || _invariants.Members.Voters.Count < 3
            || !AllKnowTheMembers()
            || SelectMemberToFail() is not { } member
            || (_options.LostDirectories && !KeepsFirst(member))
        )
        {
            return;
        }

        member.FailureIn = 0;
        member.PowerLossIn = 0;
        string[] files =
        [
            .. member.Files.List("/raft").Select(static name => "/raft/" + name).Where(path => member.Files.ReadAll(path).Length > 0),
        ];
        if (files.Length > 0)
        {
            Fault("bit flip");
            Crash(member, power: false);
            string file = files[_random.Next(files.Length)];
            byte[] contents = member.Files.ReadAll(file);
            int used = Math.Max(1, Array.FindLastIndex(contents, static b => b != 0));
            member.Files.FlipBit(file, _random.Next(used), _random.Next(8));
            member.IsFlipped = true;
            member.Trace($"a bit of {file} flips");
            RestartLater(member);
        }
    }
}
