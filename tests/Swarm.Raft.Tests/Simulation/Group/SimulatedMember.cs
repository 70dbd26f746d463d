// SPDX-License-Identifier: Apache-2.0
using Swarm.Raft.Hosting;
using Swarm.Raft.Storage;

namespace Swarm.Raft.Tests.Simulation;

/// <summary>A member of a <see cref="RaftSimulation"/>: its disk, and its process if it is running.</summary>
internal sealed class SimulatedMember
{
    private readonly RaftSimulation _simulation;

    internal SimulatedMember(RaftSimulation simulation, RaftInvariants invariants, ulong id, bool isSwarmKit, ulong seed)
    {
        _simulation = simulation;
        Id = id;
        ConfiguredId = id;
        IsSwarmKit = isSwarmKit;
        Files = new SimulatedDisk(seed) { Fault = OnDiskCall };
        Shadow = new ShadowLog(invariants, id);
    }

    internal ulong Id { get; private set; }

    /// <summary>The ID in the process's options. It doesn't change when the process returns with an empty directory.</summary>
    internal ulong ConfiguredId { get; }

    /// <summary>Decides how the member starts. Null if the simulation doesn't lose directories or the process is not running.</summary>
    internal MemberBootstrap? Start { get; set; }

    /// <summary>The addresses that have responded to the current round of queries from <see cref="Start"/>.</summary>
    internal HashSet<string> Responded { get; set; } = [];

    internal bool IsSwarmKit { get; }

    /// <summary>The members listed in the join response. A new member knows them before it has any entries.</summary>
    internal ulong[] KnownSinceJoin { get; set; } = [];

    internal SimulatedDisk Files { get; }

    internal ShadowLog Shadow { get; private set; }

    internal RaftDisk? Disk { get; set; }

    internal RaftNode? Node { get; set; }

    internal RegisterMachine? Machine { get; set; }

    internal MemberClock? Clock { get; set; }

    internal SimulatedWorkQueue[] WorkQueues { get; set; } = [];

    internal int Generation { get; set; }

    internal long StalledUntil { get; set; }

    /// <summary>The disk's slowdown factor.</summary>
    internal int DiskSlowness { get; set; } = 1;

    /// <summary>True if the disk is corrupt and will never be used again.</summary>
    internal bool IsLost { get; set; }

    internal bool IsRetired { get; set; }

    /// <summary>File corruption that no startup has checked yet, or null.</summary>
    internal DiskCorruption? Damage { get; set; }

    /// <summary>True if disk corruption prevents this member from voting.</summary>
    internal bool IsDamaged => Damage is not null || Shadow.IsRepairing;

    /// <summary>The number of disk calls until the power fails, or 0 for never.</summary>
    internal int PowerLossIn { get; set; }

    /// <summary>The number of disk calls until one fails, or 0 for never.</summary>
    internal int FailureIn { get; set; }

    internal DiskOperation? FailingOperation { get; set; }

    internal bool PowerLost { get; set; }

    internal bool HasFailingDisk { get; set; }

    internal Exception? Failure { get; set; }

    internal bool IsUp => Node is not null;

    /// <summary>Sets the member ID that the process obtained by querying its peers.</summary>
    internal void Identify(RaftInvariants invariants, ulong id)
    {
        Id = id;
        Shadow = new ShadowLog(invariants, id);
    }

    internal void Trace(string what) => _simulation.TraceLine(Id, what);

    internal void Failed(Exception reason) => Failure ??= reason;

    /// <summary>Runs a work item, then checks whether the process has died.</summary>
    internal void Work(Action work)
    {
        int life = Generation;
        try
        {
            work();
        }
        catch (PowerLossException) { }

        if (life == Generation && (PowerLost || Failure is not null))
        {
            _simulation.Ended(this);
        }
    }

    private int OnDiskCall(DiskOperation operation, string path, long offset)
    {
        if (PowerLossIn > 0 && --PowerLossIn == 0)
        {
            PowerLost = true;
        }

        if (PowerLost)
        {
            throw new PowerLossException();
        }

        if (FailureIn > 0 && (FailingOperation is null || FailingOperation == operation) && --FailureIn == 0)
        {
            HasFailingDisk = true;
            return 5;
        }

        HasFailingDisk |= Files.Capacity != long.MaxValue;
        return 0;
    }
}

/// <summary>Simulates a power failure during a disk call, which aborts everything the process is doing.</summary>
internal sealed class PowerLossException : Exception;

/// <summary>A simulated member's work queue. Each work item starts after a delay.</summary>
internal sealed class SimulatedWorkQueue(RaftEventLoop loop, SimulatedMember member, Func<long> delay) : IRaftWorkQueue
{
    private readonly Queue<Action> _work = new();
    private bool _due;

    internal bool Dead { get; set; }

    public void Post(Action work)
    {
        if (Dead)
        {
            return;
        }

        _work.Enqueue(work);
        Arm();
    }

    private void Arm()
    {
        if (!_due)
        {
            _due = true;
            loop.At(Math.Max(loop.Now + delay(), member.StalledUntil), Run);
        }
    }

    private void Run()
    {
        _due = false;
        if (Dead)
        {
            return;
        }

        if (member.StalledUntil > loop.Now)
        {
            Arm();
            return;
        }

        member.Work(_work.Dequeue());
        if (_work.Count > 0)
        {
            Arm();
        }
    }
}

/// <summary>The network connection of one process.</summary>
internal sealed class SimulatedRaftTransport(RaftSimulation simulation, SimulatedMember member, int generation) : IRaftTransport
{
    public void Send(ReadOnlySpan<RaftMessage> messages)
    {
        foreach (ref readonly RaftMessage message in messages)
        {
            simulation.Send(member, message);
        }
    }

    public void SendSnapshot(RaftMessage message, Func<Stream?> open)
    {
        simulation.SendSnapshot(member, generation, message, ReadAll(open));
    }

    private byte[]? ReadAll(Func<Stream?> open)
    {
        try
        {
            using Stream? content = open();
            if (content is null)
            {
                return null;
            }

            var copy = new MemoryStream();
            content.CopyTo(copy);
            return copy.ToArray();
        }
        catch (Exception e) when (e is LogIOException && member.HasFailingDisk)
        {
            member.Trace("cannot read its snapshot: " + e.Message);
            return null;
        }
    }
}
