// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Tests.Simulation;

/// <summary>
/// Fault scheduling. Each seed picks a subset of the fault kinds and their frequency, so each kind is also tested without some of the
/// others.
/// </summary>
public sealed partial class RaftSimulation
{
    private readonly List<Action> _kinds = [];
    private readonly List<ulong> _removed = [];
    private ulong _nextMember;
    private long _meanTimeBetween;
    private long _lastChange;
    private bool _recovering;
    private int _newLeaderCrashPercent;
    private bool _newLeadersWrite;

    private double DrawRate()
    {
        if (_mixed || !_options.Faults)
        {
            return 1;
        }

        if (_leaseReads)
        {
            return 0.905 + (0.19 * _random.NextDouble());
        }

        if (_preVote)
        {
            return 0.7 + (0.7 * _random.NextDouble());
        }

        return 0.85 + (0.3 * _random.NextDouble());
    }

    private void PlanFaults()
    {
        Action[] all =
        [
            Kill,
            CutPower,
            LosePowerInACall,
            Partition,
            PartitionOneWay,
            IsolateLeader,
            LoseMessages,
            Duplicate,
            Spike,
            FillDisk,
            FailFlush,
            FailDisk,
            SlowDisk,
            CorruptFile,
            CorruptBesideAMemberThatIsBehind,
            DriftClock,
            Stall,
            TransferLeadership,
            CampaignAnywhere,
            ReportFalseLeaderLoss,
            AddOne,
            RemoveOne,
            ChangeJointly,
            ReorderOrNot,
            Burst,
        ];
        _kinds.AddRange(all.Where(_ => Chance(55)));
        if (_options.LostDirectories)
        {
            _kinds.AddRange([LoseDirectory, LoseDirectory]);
        }

        if (_kinds.Count < 4)
        {
            _kinds.AddRange([Kill, IsolateLeader, LoseMessages, CutPower]);
        }

        _meanTimeBetween = Between(150, 3000) * Millisecond * (_mixed ? 8 : 1);
        _network.Reorders = Chance(50);
        _newLeaderCrashPercent = Chance(50) ? Between(10, 70) : 0;
        _newLeadersWrite = Chance(50);
        NextFault();
    }

    private void NextFault() => _loop.After(1 + Below(2 * _meanTimeBetween), () =>
        {
            if (!_recovering)
            {
                if (!_options.LostDirectories || _members.Count > 1)
                {
                    _kinds[_random.Next(_kinds.Count)]();
                }
                else if (_loop.Now < 10 * Second && Chance(30))
                {
                    // The members have not started yet.
                    LoseDirectory();
                }

                NextFault();
            }
        });

    private void Fault(string kind) => _faults[kind] = _faults.GetValueOrDefault(kind) + 1;

    private void StopFaults()
    {
        _recovering = true;
        _network.Cut.Clear();
        _network.Loss = 0;
        _network.Duplicates = 0;
        _network.Spikes = 0;
        foreach (SimulatedMember member in _members.Values.Concat(_processes.Values).Distinct().ToArray())
        {
            member.PowerLossIn = 0;
            member.FailureIn = 0;
            member.Files.Capacity = long.MaxValue;
            member.DiskSlowness = 1;
            Start(member);
        }
    }

    /// <summary>Proposes a burst of entries to every member that believes it is the leader. No client waits for the results.</summary>
    private void Burst()
    {
        Fault("burst");
        foreach (SimulatedMember member in _members.Values)
        {
            if (member.Node is not { LeadingTerm: > 0 })
            {
                continue;
            }

            Write(member, Between(1, 12));
            if (_newLeaderCrashPercent > 0 && Chance(50))
            {
                CrashLater(member, "leader crashes during writes", Below(4 * _network.Delay));
            }
        }
    }

    private void Write(SimulatedMember member, int count)
    {
        for (; count > 0; count--)
        {
            byte[] data = new byte[Between(34, 200)];
            _random.NextBytes(data);
            _ = member.Node!.ProposeAsync(data);
        }
    }

    private void TransferLeadership()
    {
        if (Leader()?.Node is { } leader && AnyUp() is { } target)
        {
            Fault("leadership transfer");
            leader.TransferLeadership(target.Id);
        }
    }

    private void CampaignAnywhere()
    {
        if (AnyUp()?.Node is { } node)
        {
            Fault("additional election");
            node.Campaign();
        }
    }

    private void ReportFalseLeaderLoss()
    {
        if (!_leaseReads && AnyUp()?.Node is { Leader: not 0 } node)
        {
            Fault("wrong report of a lost leader");
            node.ReportLeaderLost(node.Leader);
        }
    }

    /// <summary>Usually picks a member whose failure preserves quorum, but occasionally picks any member.</summary>
    private SimulatedMember? SelectMemberToFail()
    {
        int down = _invariants.Members.Voters.Count(id => _members.TryGetValue(id, out SimulatedMember? m) && !m.IsUp);
        return 2 * (down + 1) < Math.Max(3, _invariants.Members.Voters.Count) || Chance(15) ? AnyUp() : null;
    }
}
