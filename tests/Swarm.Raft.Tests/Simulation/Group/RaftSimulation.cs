// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Core;
using Swarm.Raft.Storage;

namespace Swarm.Raft.Tests.Simulation;

/// <summary>
/// A single-threaded simulation of a Raft group with real members (<see cref="RaftNode"/> with <see cref="RaftDisk"/>). Time, network,
/// disks and clocks are simulated, with fault injection. Clients read and write while members are added and removed, all determined by one
/// seed. Raft's invariants are checked after every step, and the client history at the end. Runs once. Not thread-safe.
/// </summary>
public sealed partial class RaftSimulation
{
    private const long Microsecond = TimeSpan.TicksPerMicrosecond;
    private const long Millisecond = TimeSpan.TicksPerMillisecond;
    private const long Second = TimeSpan.TicksPerSecond;
    private readonly RaftSimulationOptions _options;
    private readonly SeededRandom _random;
    private readonly RaftEventLoop _loop = new();
    private readonly RaftInvariants _invariants = new();
    private readonly SortedDictionary<ulong, SimulatedMember> _members = [];
    private readonly SortedDictionary<string, int> _faults = new(StringComparer.Ordinal);
    private readonly bool _mixed;
    private readonly bool _leaseReads;
    private readonly bool _preVote;
    private readonly bool _checkQuorum;
    private readonly int _snapshotEntries;
    private readonly int _keepEntries;
    private readonly int _messageBytes;
    private readonly int _inflight;
    private long _delivered;

    /// <summary>Creates a simulation.</summary>
    /// <param name="options">The options. They are read once.</param>
    /// <exception cref="ArgumentException">An option is out of range.</exception>
    public RaftSimulation(RaftSimulationOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        options.Validate();
        _options = options;
        _random = new SeededRandom(options.Seed);
        _invariants.LogOf = id =>
            _members.TryGetValue(id, out SimulatedMember? member) && !member.IsLost && !member.IsDamaged ? member.Shadow : null;
        _mixed = options.SwarmKitMembers > 0;
        _leaseReads = options.Seed % 3 == 0 && !_mixed;
        _preVote = !Chance(15);
        _checkQuorum = _leaseReads || _mixed || !Chance(15);
        _snapshotEntries = Between(15, 150);
        _keepEntries = Between(0, 40);
        _messageBytes = Chance(35) ? 0 : Between(100, 3000);
        _inflight = Chance(35) ? 1 : Between(2, 16);
        _network = new NetworkState((Chance(70) ? Between(100, 2000) : Between(2000, 25000)) * Microsecond);
    }

    private ulong Count => (ulong)(_options.Members > 0 ? _options.Members : Between(3, 5));

    /// <summary>Runs the simulation.</summary>
    /// <exception cref="RaftSimulationException">A Raft invariant was violated.</exception>
    public RaftSimulationReport Run()
    {
        try
        {
            Begin();
            RunUntil(_options.Duration.Ticks);
            Recover();
            if (_options.LostMajority)
            {
                LoseMajority();
            }

            CheckHistory();
        }
        catch (Exception e) when (e is not RaftSimulationException)
        {
            throw new RaftSimulationException("no unexpected exceptions", e.GetType().Name + ": " + e.Message, e);
        }

        return new RaftSimulationReport
        {
            Seed = _options.Seed,
            Elapsed = TimeSpan.FromTicks(_loop.Now),
            Hash = _loop.Hash,
            Faults = _faults,
            Delivered = _delivered,
            Acknowledged = _acknowledged,
            Unknown = _unknown,
            Committed = _invariants.LastCommitted,
            LeaderChanges = Math.Max(0, _invariants.LeaderCount - 1),
            Leader = _invariants.LastLeader,
            SwarmKitMembers = [.. _members.Values.Where(static m => m.IsSwarmKit).Select(static m => m.Id)],
        };
    }

    internal void TraceLine(ulong member, string what)
    {
        _loop.Mix((ulong)what.Length);
        _options.Trace?.Invoke(
            string.Create(CultureInfo.InvariantCulture, $"{TimeSpan.FromTicks(_loop.Now):mm\\:ss\\.ffffff} {member}: {what}")
        );
    }

    /// <summary>Handles a process that died in a power failure or stopped itself.</summary>
    internal void Ended(SimulatedMember member)
    {
        Exception? reason = member.PowerLost ? null : member.Failure;
        bool expected = reason is null || (reason is LogIOException && member.HasFailingDisk);
        if (!expected)
        {
            throw reason as RaftSimulationException
                ?? new RaftSimulationException("members do not fail", $"{member.Id}: {reason!.GetType().Name}: {reason.Message}", reason);
        }

        member.Trace(reason is null ? "loses power" : $"stops: {reason.Message}");
        Crash(member, reason is null || Chance(50));
        RestartLater(member);
    }

    private void Begin()
    {
        ulong count = Count;
        ConfChange[] first = [.. Enumerable.Range(1, (int)count).Select(id => new ConfChange(ConfChangeType.AddNode, (ulong)id))];
        _nextMember = count + 1;
        if (_options.LostDirectories)
        {
            BeginWithEmptyDirectories(count);
            count = 0;
        }

        int swarmKitFrom = Chance(50) ? 0 : (int)count - _options.SwarmKitMembers;
        for (ulong id = 1; id <= count; id++)
        {
            bool isSwarmKit = (int)id > swarmKitFrom && (int)id <= swarmKitFrom + _options.SwarmKitMembers;
            AddMember(id, isSwarmKit, RaftInitialState.Bootstrap(first));
        }

        for (int client = 0; client < Clients; client++)
        {
            int number = client;
            _loop.After(Below(_options.ThinkTime.Ticks), () => NextOperation(number));
        }

        _loop.After(5 * Second, ReportHealth);
        if (_options.Faults)
        {
            PlanFaults();
        }
    }

    private void AddMember(ulong id, bool isSwarmKit, RaftInitialState begin)
    {
        var member = new SimulatedMember(this, _invariants, id, isSwarmKit, _random.NextUInt64());
        _members[id] = member;
        if (_options.LostDirectories)
        {
            Invite(member);
            return;
        }

        if (begin.Entries.Length > 0)
        {
            using RaftDisk disk = Open(member, out _);
            disk.Write(begin.Entries.Span, begin.HardState);
            disk.Sync();
        }

        member.Shadow.Load(begin);
        Start(member);
    }

    private static RaftDiskOptions DiskOptionsOf(SimulatedMember member) =>
        new()
        {
            Directory = Directory,
            FileSystem = member.Files,
            SegmentBytes = RaftDiskOptions.MinSegmentBytes,
        };

    private static LogIdentity IdentityOf(SimulatedMember member) => new("simulated", member.ConfiguredId);

    private static RaftDisk Open(SimulatedMember member, out RaftRecovery recovered) =>
        RaftDisk.Open(DiskOptionsOf(member), IdentityOf(member), out recovered);

    private RaftDisk OpenOrRepair(SimulatedMember member, out RaftRecovery recovered)
    {
        try
        {
            return Open(member, out recovered);
        }
        catch (LogCorruptedException e) when (e.CanRepair)
        {
            OnCorruptionFound(member, e);
            member.PowerLossIn = !_recovering && Chance(20) ? Between(1, 30) : 0;
            RaftDisk.BeginRepair(DiskOptionsOf(member), IdentityOf(member), e.Message);
            member.PowerLossIn = 0;
            return Open(member, out recovered);
        }
    }

    private void OnCorruptionFound(SimulatedMember member, LogCorruptedException damage)
    {
        if (member.Damage is null)
        {
            throw new RaftSimulationException("a crash is no damage", $"{member.Id}: {damage.Message}");
        }

        Fault("repair");
        member.Trace("is damaged: " + damage.Message);
    }

    private void Start(SimulatedMember member)
    {
        if (member.IsUp || member.IsLost || member.IsRetired || member.Start is not null || !IsCurrent(member))
        {
            return;
        }

        RaftInitialState state;
        try
        {
            RaftRecovery? recovered;
            if (!_options.LostDirectories)
            {
                member.Disk = OpenOrRepair(member, out recovered);
            }
            else if (!CanStart(member, out recovered))
            {
                return;
            }

            state = recovered.State;
        }
        catch (Exception e) when (e is PowerLossException || (e is LogIOException && member.HasFailingDisk))
        {
            member.Trace("cannot start: " + e.Message);
            Crash(member, e is PowerLossException || Chance(50));
            RestartLater(member);
            return;
        }

        bool beginsRepair = member.Damage is not null && state.HardState.IsRepairing;
        if (!beginsRepair && member.Shadow.Missing(state) is { } missing)
        {
            if (member.Damage is not { MayBeUndetectable: true })
            {
                throw new RaftSimulationException("durable data is kept", $"{member.Id}: {missing}, after {member.Damage}");
            }

            Lose(member);
            Fault("damage that cannot be detected");
            return;
        }

        member.Damage = null;
        member.Trace(
            $"starts with term {state.HardState.Term}, vote {state.HardState.Vote}, snapshot {state.Snapshot.Index}, {state.Entries.Length} entries"
        );
        state = _options.Wrapper?.Recovered(member.Id, state) ?? state;
        member.Shadow.Load(state);
        Compose(member, state);
    }

    private void Compose(SimulatedMember member, RaftInitialState state)
    {
        member.Generation++;
        member.Failure = null;
        member.PowerLost = false;
        member.StalledUntil = 0;
        member.Clock = new MemberClock(_loop, DrawRate());
        member.WorkQueues =
        [
            new SimulatedWorkQueue(_loop, member, () => Between(1, 60) * Microsecond),
            new SimulatedWorkQueue(_loop, member, () => Between(50, 1500) * Microsecond * member.DiskSlowness),
            new SimulatedWorkQueue(_loop, member, () => Between(1, 150) * Microsecond),
            new SimulatedWorkQueue(_loop, member, () => Between(1, 20) * Millisecond),
        ];
        var storage = new ShadowStorage(new RaftDiskStorage(member.Disk!, member.WorkQueues[3]), member.Shadow);
        member.Machine = member.IsSwarmKit ? new SwarmKitRegisterMachine(_invariants, member) : new RegisterMachine(_invariants, member);
        member.Node = new RaftNode(
            Settings(member),
            state,
            new RaftNodeDependencies
            {
                Storage = _options.Wrapper?.Storage(member.Id, storage) ?? storage,
                StateMachine = member.Machine,
                Transport = new SimulatedRaftTransport(this, member, member.Generation),
                Observer = member.Machine,
                WorkQueues = new RaftWorkQueues(member.WorkQueues[0], member.WorkQueues[1], member.WorkQueues[2], member.WorkQueues[3]),
                Time = member.Clock,
            }
        );
        member.Node.Start();
        ReplaceLater(member);
    }

    private RaftNodeOptions Settings(SimulatedMember member)
    {
        var options = new RaftNodeOptions
        {
            TickInterval = TimeSpan.FromMilliseconds(_mixed ? 1000 : 100),
            SnapshotEntries = _snapshotEntries,
            KeepEntries = _keepEntries,
        };
        RaftOptions core = options.Core;
        core.Id = member.Id;
        core.Seed = _random.NextUInt64();
        core.ForwardProposals = false;
        core.ReadMode = _leaseReads ? ReadMode.Lease : ReadMode.Quorum;
        core.FastElections = _options.Seed % 2 == 1 && !member.IsSwarmKit;
        core.PreVote = _preVote && !member.IsSwarmKit;
        core.CheckQuorum = _checkQuorum || member.IsSwarmKit;
        (core.MaxMessageBytes, core.MaxInflightMessages) = member.IsSwarmKit ? (65535, 256) : (_messageBytes, _inflight);
        core.MinHeartbeatIntervals = member.IsSwarmKit ? 0 : 5;
        return options;
    }

    private static void Crash(SimulatedMember member, bool power)
    {
        foreach (SimulatedWorkQueue workQueue in member.WorkQueues)
        {
            workQueue.Dead = true;
        }

        if (member.Clock is { } clock)
        {
            clock.Dead = true;
        }

        member.Generation++;
        member.Node = null;
        member.Disk = null;
        member.Machine = null;
        member.Start = null;
        member.PowerLossIn = 0;
        member.FailureIn = 0;
        member.PowerLost = false;
        member.Failure = null;
        if (power)
        {
            member.Files.CutPower();
        }
        else
        {
            member.Files.KillProcess();
        }
    }

    private void RunUntil(long until)
    {
        while (_loop.Step(until))
        {
            CompleteOperations();
        }
    }

    private bool Chance(int percent) => _random.Next(100) < percent;

    private int Between(int min, int max) => min + _random.Next(max - min + 1);

    private long Below(long max) => (long)(_random.NextDouble() * max);
}
