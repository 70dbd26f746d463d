// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Raft.Hosting;
using Swarm.Raft.Internal;
using Swarm.Raft.Storage;

namespace Swarm.Raft.Tests.Simulation;

/// <content>
/// Members that lose their directories. All members bootstrap as they do with <c>AddRaftGroup</c> (<see cref="MemberBootstrap"/>), querying
/// each other over the simulated network.
/// </content>
public sealed partial class RaftSimulation
{
    private const string Directory = "/raft";
    private readonly SortedDictionary<ulong, string> _configured = [];
    private readonly SortedDictionary<ulong, ulong> _configuredIds = [];

    private int _lostAfterAccepting;

    /// <summary>Each machine's process, by configured ID. A process that loses its directory is replaced with a new one.</summary>
    private readonly SortedDictionary<ulong, SimulatedMember> _processes = [];

    private static string AddressOf(ulong configuredId) => configuredId.ToString(CultureInfo.InvariantCulture);

    private void BeginWithEmptyDirectories(ulong count)
    {
        for (ulong id = 1; id <= count; id++)
        {
            _configured.Add(id, AddressOf(id));
        }

        foreach (ulong id in _configured.Keys)
        {
            _configuredIds[id] = id;
            BeginWithEmptyDirectory(id);
        }
    }

    private void BeginWithEmptyDirectory(ulong id)
    {
        var member = new SimulatedMember(this, _invariants, id, isSwarmKit: false, _random.NextUInt64());
        _processes[id] = member;
        _loop.After(Below(Second), () => Start(member));
    }

    private bool IsCurrent(SimulatedMember member) =>
        _members.GetValueOrDefault(member.Id) == member || _processes.GetValueOrDefault(member.ConfiguredId) == member;

    /// <summary>Starts the process of a new member, which the group will add later.</summary>
    private void Invite(SimulatedMember member)
    {
        _processes[member.ConfiguredId] = member;
        _configuredIds[member.Id] = member.Id;
        ulong history = _processes.Values.Select(static p => p.Start).First(static s => s is { IsDecided: true })!.Record.History;
        using (RaftDisk disk = Open(member, out _))
        {
            var start = new MemberBootstrap(
                member.Id,
                new Dictionary<ulong, string> { [member.Id] = AddressOf(member.Id) },
                joins: true,
                null,
                _random.NextUInt64
            );
            start.Invite(history, member.Id);
            start.Record.Save(member.Files, Directory, disk, member.Id);
        }

        Start(member);
    }

    /// <summary>Returns whether a process can start as a member now. If it can't, it queries its peers.</summary>
    private bool CanStart(SimulatedMember member, out RaftRecovery found)
    {
        ulong id = member.ConfiguredId;
        (member.Disk, found, DirectoryRecord? record) = DirectoryRecord.Open(
            DiskOptionsOf(member),
            IdentityOf(member),
            hasOthers: true,
            (damage, _) => OnCorruptionFound(member, damage)
        );
        if (member.Damage is not null && record is null)
        {
            // It has lost its ID, which is equivalent to an empty directory.
            Crash(member, power: false);
            Lose(member);
            return false;
        }

        bool isFirst = _configured.ContainsKey(id);
        IReadOnlyDictionary<ulong, string> configured = isFirst ? _configured : new Dictionary<ulong, string> { [id] = AddressOf(id) };
        member.Start = new MemberBootstrap(id, configured, !isFirst, record, _random.NextUInt64);
        if (member.Start.IsDecided)
        {
            Adopt(member);
            return true;
        }

        if (record is null)
        {
            member.Start.Record.Save(member.Files, Directory, member.Disk!, id);
        }

        member.Trace($"has an empty directory {member.Start.Record.Directory:x}");
        AskAll(member);
        return false;
    }

    private void Adopt(SimulatedMember member)
    {
        ulong id = member.Start!.Record.Id;
        if (_members.GetValueOrDefault(id) != member)
        {
            member.Identify(_invariants, id);
            _members[id] = member;
            _configuredIds[id] = member.ConfiguredId;
        }
    }

    private void AskAll(SimulatedMember member)
    {
        int life = member.Generation;
        MemberBootstrap start = member.Start!;
        HashSet<string> responded = member.Responded = [];
        foreach (ulong peer in _processes.Keys.Where(p => p != member.ConfiguredId))
        {
            Ask(member, start, peer, responded);
        }

        _loop.After(Between(50, 1000) * Millisecond, () =>
        {
            if (member.Generation != life || start.IsDecided)
            {
                return;
            }

            foreach (string silent in _processes.Keys.Select(AddressOf).Where(a => !responded.Contains(a)))
            {
                start.Receive(silent, null, start.Version);
            }

            int version = start.Version;
            start.StartAlone();
            SaveStart(member, start, version);
            if (start.IsDecided || member.Generation != life)
            {
                return;
            }

            if (!_recovering && Chance(2))
            {
                member.Trace("is killed while it asks the others");
                Crash(member, Chance(50));
                RestartLater(member);
                return;
            }

            AskAll(member);
        });
    }

    private void Ask(SimulatedMember member, MemberBootstrap start, ulong peer, HashSet<string> responded)
    {
        int life = member.Generation;
        int version = start.Version;
        if (IsLostOnTheWay(member.Id, _processes[peer].Id))
        {
            return;
        }

        _loop.At(Arrival(member.Id, _processes[peer].Id), () =>
        {
            SimulatedMember other = _processes[peer];
            if (other.Start is null || other.StalledUntil > _loop.Now || IsLostOnTheWay(other.Id, member.Id))
            {
                return;
            }

            byte[] report = Report(other).Encode();
            _loop.At(Arrival(other.Id, member.Id), () =>
            {
                // Ignore a response that arrives after the next query was sent, as if the connection had closed.
                if (member.Generation == life && member.Responded == responded && !start.IsDecided)
                {
                    responded.Add(AddressOf(peer));
                    start.Receive(AddressOf(peer), MemberReport.Decode(report), version);
                    SaveStart(member, start, version);
                }
            });
        });
    }

    private void SaveStart(SimulatedMember member, MemberBootstrap start, int version)
    {
        if (start.Version == version)
        {
            return;
        }

        member.PowerLossIn = !_recovering && Chance(10) ? Between(1, 8) : 0;
        RaftInitialState? initial = null;
        member.Work(() => initial = start.Record.Save(member.Files, Directory, member.Disk!, member.ConfiguredId));
        if (initial is null || member.Start != start)
        {
            return;
        }

        member.PowerLossIn = 0;
        member.Trace($"accepts the history {start.Record.History:x} as member {start.Record.Id}");
        if (start.IsDecided)
        {
            Adopt(member);
            member.Shadow.Load(initial);
            Compose(member, initial);
        }
    }

    private MemberReport Report(SimulatedMember member) =>
        new(member.ConfiguredId, member.Start!.Record)
        {
            Leader = member.Node?.Leader ?? 0,
            Applied = member.Machine?.Applied ?? 0,
            Members = member.Machine is not { } machine
                ? []
                : [.. machine.Members.AllIds().Select(id => ReportedMember.Create(machine.Members, id, AddressOf(_configuredIds[id])))],
        };

    /// <summary>Has a member that returned with a new ID keep asking the leader to replace its old self until it becomes a voter.</summary>
    private void ReplaceLater(SimulatedMember member)
    {
        int life = member.Generation;
        if (member.Id == member.ConfiguredId)
        {
            return;
        }

        _loop.After(Second, () =>
        {
            if (member.Generation != life || _invariants.Removed.Contains(member.Id))
            {
                return;
            }

            ConfState members = member.Machine!.Members;
            if (!members.IsVoter(member.Id) || FindLost(member, members).Length > 0)
            {
                Replace(member);
            }

            ReplaceLater(member);
        });
    }

    private ulong[] FindLost(SimulatedMember member, ConfState members) =>
        [.. members.AllIds().Where(id => id != member.Id && _configuredIds[id] == member.ConfiguredId)];

    private void Replace(SimulatedMember member)
    {
        if (Leader() is not { } leader || IsLostOnTheWay(member.Id, leader.Id))
        {
            return;
        }

        Task<RaftStatus> asked = leader.Node!.GetStatusAsync();
        _loop.At(Arrival(member.Id, leader.Id), () =>
        {
            if (!asked.IsCompletedSuccessfully || leader.Node is not { } node || _invariants.Removed.Contains(member.Id))
            {
                return;
            }

            ulong[] lost = FindLost(member, asked.Result.Configuration);
            if (
                (lost.Length > 0 || asked.Result.Configuration.IsMember(member.Id))
                && MembershipRules.Replace(asked.Result, member.Id, lost, default) is { } change
            )
            {
                _ = node.ChangeMembersAsync(change);
            }
        });
    }

    /// <summary>Retires a member whose disk is corrupt. The operator deletes the directory and restarts the process.</summary>
    private void Lose(SimulatedMember member)
    {
        member.IsLost = true;
        if (_options.LostDirectories && _processes.GetValueOrDefault(member.ConfiguredId) == member)
        {
            member.Damage = null;
            BeginWithEmptyDirectory(member.ConfiguredId);
        }
    }

    /// <summary>A machine loses its directory, and its process restarts with the same options.</summary>
    private void LoseDirectory()
    {
        SimulatedMember[] all = [.. _processes.Values];
        SimulatedMember member = all[_random.Next(all.Length)];
        if (CanLose(member))
        {
            Fault("lost directory");
            member.Trace("loses its directory");
            Crash(member, power: true);
            Lose(member);
        }
    }

    /// <summary>
    /// Returns whether a majority would keep their directories if this member lost its own. This member may be the only one that knows the
    /// latest membership change, in which case the others still need a majority of the previous voters.
    /// </summary>
    private bool CanLose(SimulatedMember member)
    {
        ConfState members = _invariants.Members;
        if (members.Voters.Count == 0)
        {
            return _configured.ContainsKey(member.ConfiguredId)
                && !_processes.Values.Any(static p => p.Start is { IsDecided: true })
                && (member.Start is { Record.First.Count: 0 } || _lostAfterAccepting++ == 0);
        }

        ulong known = members
            .Voters.Where(id => id != member.Id && HasDirectory(id))
            .Select(id => _members[id].Shadow.Committed)
            .DefaultIfEmpty()
            .Max();
        return KeepsFirst(member)
            && _invariants
                .GetMembersFrom(known)
                .All(m => KeepsMajority(m.Voters, member) && (!m.IsJoint || KeepsMajority(m.VotersOutgoing, member)));
    }

    /// <summary>
    /// Returns whether another configured member still has its directory. Otherwise every configured member would be empty while members
    /// added later form a majority, and if those were unreachable, nobody could tell that the group exists.
    /// </summary>
    private bool KeepsFirst(SimulatedMember next) =>
        _processes.Values.Any(p =>
            p != next && _configured.ContainsKey(p.ConfiguredId) && _members.GetValueOrDefault(p.Id) == p && !p.IsLost && !p.IsDamaged
        );

    // A pending change may remove a healthy voter or add a member that isn't a voter yet. The lost directories must still be a minority
    // afterward.
    private bool KeepsMajority(IReadOnlyList<ulong> voters, SimulatedMember next)
    {
        bool isChanging = _loop.Now - _lastChange < 30 * Second;
        return 2 * voters.Count(id => id == next.Id || !HasDirectory(id)) < voters.Count - (isChanging ? 1 : 0)
            && (!isChanging || voters.Contains(next.Id));
    }

    private bool HasDirectory(ulong id) => _members.TryGetValue(id, out SimulatedMember? member) && !member.IsLost && !member.IsDamaged;

    private bool AllReplaced() =>
        !_options.LostDirectories
        || _invariants.Members.AllIds().All(id => _members.TryGetValue(id, out SimulatedMember? member) && !member.IsLost);

    /// <summary>A majority lose their directories. No member may have a leader after that, and every member must know why.</summary>
    private void LoseMajority()
    {
        // Include the leader, because without CheckQuorum it would never step down.
        IReadOnlyList<ulong> voters = _invariants.Members.Voters;
        ulong[] lost = [.. voters.OrderBy(id => id == Leader()?.Id ? 0 : 1).Take((voters.Count + 1) / 2).Order()];
        int leaders = _invariants.LeaderCount;
        foreach (ulong id in lost)
        {
            Crash(_members[id], power: true);
            Lose(_members[id]);
        }

        RunUntil(_loop.Now + (30 * Second));
        var reports = _processes.Values.Where(static p => p.Start is not null).ToDictionary(static p => AddressOf(p.ConfiguredId), Report);
        ulong[] reported = MemberReport.FindLostQuorum(reports);
        if (!reported.SequenceEqual(lost) || _invariants.LeaderCount != leaders)
        {
            throw new RaftSimulationException(
                "a group without a majority of its directories stops",
                $"{string.Join(", ", lost)} were lost, but {string.Join(", ", reported)} were reported, after {_invariants.LeaderCount - leaders} new leaders"
            );
        }
    }
}
