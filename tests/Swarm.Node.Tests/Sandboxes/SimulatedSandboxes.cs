// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Hosting.Tests.Hosts;
using Swarm.Manager;
using Swarm.Runtime;
using Swarm.Testing;

namespace Swarm.Hosting.Tests.Sandboxes;

internal enum SandboxFault
{
    Crash,
    CrashLeader,
    Restart,
    CutPower,
    Isolate,
    ResetConnections,
    Pause,
    SetClock,
    LoseDirectory,
    LongOutage,
}

/// <summary>
/// Injects faults under a <see cref="SandboxWorkload"/>, and records which outcomes they can excuse. Every host is also a caller.
/// </summary>
internal sealed class SimulatedSandboxes : SandboxWorld
{
    private const int Managers = 3;
    private static readonly TimeSpan ReconnectTime = Seconds(25);

    private readonly SandboxWorkload _workload;
    private readonly SuspensionWorkload _suspensions;

    public SimulatedSandboxes(ulong seed, bool keepsLogs)
        : base(seed, keepsLogs, Managers)
    {
        Network.Options.MaxDelay = TimeSpan.FromMilliseconds(Pick(1, 5, 20));
        foreach (SandboxMachine machine in Machines)
        {
            machine.Engine.Latency = TimeSpan.FromMilliseconds(Pick(0, 10, 50));
            machine.Engine.LosesCommandOutput = Pick(true, false);
            machine.ConnectedAt = Loop.Now;
        }

        _workload = new SandboxWorkload(this, Random.Fork());
        _suspensions = new SuspensionWorkload(this, Random.Fork());
    }

    public void Simulate(IReadOnlyList<int> faults)
    {
        Recover();
        Call(static c => c.Sandboxes.SetPoolAsync(SandboxWorkload.Pool, SandboxWorkload.Lab, SandboxWorkload.PoolSize));
        Open(Anywhere.ExpireWhenIdle(Seconds(20)), "abandoned");
        _suspensions.Begin();
        foreach (int index in faults)
        {
            // Each fault has its own generator, so leaving one out does not change the others.
            Inject(new SeededRandom(Loop.Seed, (ulong)index + 1));
        }

        Recover();
        _workload.WriteWithoutPauses();
        Settle(_workload.FindPending, seconds: 600);
        RunFor(ReconnectTime);
        Settle(FindPoolProblem, seconds: 300);
        _workload.Finish();
        _suspensions.Stop();

        Call(static c => c.Sandboxes.RemovePoolAsync(SandboxWorkload.Pool));
        foreach (Sandbox lab in List(new() { Labels = { ["kind"] = "lab" } }))
        {
            Call(() => lab.RemoveAsync());
        }

        // A loss is reported until the maximum lifetime, so only a surviving sandbox has to expire when idle.
        if (Find("abandoned") is { State: SandboxState.Lost or SandboxState.Unreachable } lost)
        {
            Call(() => lost.RemoveAsync());
        }

        ReplaceWorker();
        _suspensions.Finish();

        // A node that never returns can't confirm the removal of a workspace that was pruned.
        foreach (Node down in State.All<Node>().Where(static n => n.Status.State == Api.NodeStatus.Types.State.Down))
        {
            Call(() => Machines[0].Node.Client.Nodes.RemoveAsync(down.Id));
        }

        // No node deletes a container from before it lost its state, even if the workspace has been restored elsewhere.
        foreach (FakeContainer orphan in Machines.SelectMany(static m => m.Engine.Containers).Where(_suspensions.WasReplaced).ToList())
        {
            orphan.Engine.Remove(orphan.Id);
        }

        AssertCleansUp(seconds: 300);
        Note($"finished after {Loop.Steps} steps, with trace {Loop.Trace.Hash:x}");
    }

    public override void RunFor(TimeSpan time)
    {
        for (TimeSpan left = time; left > TimeSpan.Zero; left -= Seconds(1))
        {
            Observe();
            _workload.Step();
            _suspensions.Step();
            Loop.RunFor(left < Seconds(1) ? left : Seconds(1));
            Observe();
        }
    }

    public void NoteState()
    {
        Machines.ForEach(m => Note(m.IsOff ? $"{m.Name} is off" : $"{m.Name}: {m.Node.Status}"));
        foreach (ClusterTask task in State.All<ClusterTask>())
        {
            Note($"task {task.Id} on {task.NodeId} should be {task.DesiredState}: {task.Status}");
        }
    }

    protected override void Configure(ISwarmBuilder node, SandboxMachine machine)
    {
        AddContainers(node, machine);
        node.Services.Configure<SwarmNodeOptions>(options =>
        {
            options.Peers = [.. Machines.Take(Managers).Select(static m => m.Name)];
            options.Secret = "0123456789abcdef0123456789abcdef";
            options.Cluster.CanVote = machine != Worker;
            options.Cluster.Managers = Managers;
            options.Storage.IsEphemeral = false;
        });
    }

    protected override SwarmManagerOptions CreateManagerOptions() => new() { ReplacementDelay = SandboxWorkload.LostAfter };

    protected override void OnKilled(SandboxMachine machine)
    {
        machine.KilledAt = Loop.Now;
        _workload.OnKilled(machine);
        Observe();
    }

    private void ReplaceWorker()
    {
        Note("- the worker is removed, and joins again");
        _suspensions.Orphan(Worker);
        Call(() => Machines[0].Node.Client.Nodes.RemoveAsync(Worker.Node.NodeId, force: true));
        RunFor(ReconnectTime);
        Crash(Worker);
        Worker.Directory = MachineDirectory.Create();
        Recover();
        RunFor(ReconnectTime);
    }

    private void Inject(SeededRandom random)
    {
        var kind = (SandboxFault)random.Next(Enum.GetValues<SandboxFault>().Length);
        var fault = HostFault.Create(random, Machines.Count, HostFaultGroup.Machines);
        if (kind == SandboxFault.LoseDirectory)
        {
            // Raft needs a majority of intact disks.
            Recover();
        }

        LeadUpToFault(random);
        SandboxMachine? machine = kind == SandboxFault.CrashLeader ? FindLeader() : Machines[fault.Host];
        if (machine is { Responds: true })
        {
            Note($"- {kind} {machine.Name}");
            CountEffect(kind);
            _workload.OnFault(machine);
            Execute(kind, machine, fault);
        }

        RunFor(fault.Wait / 2);
        if (random.Next(3) > 0)
        {
            Recover();
        }
    }

    // Most faults should hit while operations are being created, uploaded or started, and while input is being written.
    private void LeadUpToFault(SeededRandom random)
    {
        (TimeSpan Lead, Action Begin)[] steps =
        [
            (random.NextTimeSpan(TimeSpan.Zero, Seconds(random.Next(3) == 0 ? 3 : 0.5)), _workload.AddOperations),
            (Network.Options.MaxDelay * (5 + random.Next(30)), _workload.ResumeWriting),
        ];
        steps = [.. steps.OrderByDescending(static step => step.Lead)];
        steps[0].Begin();
        RunFor(steps[0].Lead - steps[1].Lead);
        steps[1].Begin();
        RunFor(steps[1].Lead);
    }

    private void Execute(SandboxFault kind, SandboxMachine machine, HostFault fault)
    {
        switch (kind)
        {
            case SandboxFault.Crash or SandboxFault.CrashLeader:
                Crash(machine);
                break;
            case SandboxFault.Restart:
                Stop(machine, gracefully: machine.Started.IsCompleted);
                Start(machine);
                break;
            case SandboxFault.CutPower:
                machine.LostAt = Loop.Now;
                CutPower(machine);
                break;
            case SandboxFault.Isolate:
                Isolate(machine);
                break;
            case SandboxFault.ResetConnections:
                machine.DisconnectedAt = Loop.Now;
                ResetConnections(machine);
                break;
            case SandboxFault.Pause:
                machine.Host.Pause(fault.Length);
                break;
            case SandboxFault.SetClock:
                machine.ClockOffset = TimeSpan.FromDays(Math.Clamp(fault.ClockOffset.TotalDays, -2, 2));
                Note($"its clock is off by {machine.ClockOffset}");
                break;
            case SandboxFault.LoseDirectory:
                Crash(machine);
                machine.Directory = MachineDirectory.Create();
                _workload.Orphan(machine);
                _suspensions.Orphan(machine);

                // Tasks are still placed on the old node until the leader notices that it is gone.
                machine.LostAt = Loop.Now + SandboxWorkload.LostAfter;
                Recover();
                break;
            default:
                Isolate(machine);
                RunFor(SandboxWorkload.LostAfter + ReconnectTime);
                break;
        }
    }

    private void Recover()
    {
        Note("- all faults end");
        StopFaults();
        PowerOnAll();
        Settle(() => Machines.Find(m => !IsReady(m)) is { } late ? $"{late.Name} is not ready: {late.Node.Status}" : null, seconds: 900);
    }

    private bool IsReady(SandboxMachine machine) =>
        machine is { Responds: true, Started.IsCompletedSuccessfully: true, Node.Status.IsReady: true }
        && State.Get<Node>(machine.Node.NodeId) is { Status.State: Api.NodeStatus.Types.State.Ready }
        && (
            machine == Worker || (machine.Node.Lifecycle.Consensus?.Node.Members.Voters.Count == Managers && machine.Node.Status.HasLeader)
        );

    private string? FindPoolProblem()
    {
        SandboxPool pool = Call(static c => c.Sandboxes.ListPoolsAsync()).Single();
        return pool.Ready == SandboxWorkload.PoolSize ? null : $"the pool has not refilled: {pool}";
    }

    private void Observe()
    {
        SandboxMachine? leader = FindLeader();
        IReadOnlyList<string> problems = leader?.Node.Manager?.ExtensionProblems ?? [];
        Require(problems.Count == 0, string.Join("; ", problems));
        foreach (SandboxMachine machine in Machines)
        {
            if (!machine.Responds || HasInvalidCertificates(machine))
            {
                machine.StalledAt = Loop.Now;
            }

            if (IsCutOff(machine) || leader is null || IsCutOff(leader))
            {
                machine.DisconnectedAt = Loop.Now;
            }

            if (Loop.Now - machine.DisconnectedAt > ReconnectTime)
            {
                machine.ConnectedAt = Loop.Now;
            }
            else if (Loop.Now - machine.ConnectedAt >= SandboxWorkload.LostAfter && machine.LostAt < Loop.Now)
            {
                machine.LostAt = Loop.Now;
            }
        }

        static bool HasInvalidCertificates(SandboxMachine m) => m.ClockOffset < -TimeSpan.FromMinutes(30);
        static bool IsCutOff(SandboxMachine m) => !m.Responds || m.IsIsolated || HasInvalidCertificates(m);
    }
}
