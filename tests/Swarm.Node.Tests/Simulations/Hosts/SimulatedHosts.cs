// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Swarm.Agent.Internal;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Jobs;
using Swarm.Manager;
using Swarm.Raft;
using Swarm.Runtime;
using Swarm.Store;
using Swarm.Testing;

namespace Swarm.Hosting.Tests.Hosts;

/// <summary>
/// Injects machine faults into applications that use <see cref="SwarmNodeOptions.Peers"/>. The seed determines the number of hosts, their
/// options and their limits. They must recover without an operator.
/// </summary>
internal sealed partial class SimulatedHosts : SimulatedWorld<HostMachine>
{
    // The time that the cluster needs to notice a lost machine and have a leader again.
    private static readonly TimeSpan FailoverTime = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(1);

    private readonly HostRules _rules;
    private readonly int _managers;
    private readonly TimeSpan _tick;
    private readonly TimeSpan _replacementDelay;
    private int _addresses;

    public SimulatedHosts(ulong seed, bool keepsLogs)
        : base(seed, keepsLogs)
    {
        Limit = TimeSpan.FromMinutes(25);
        Network.Options.MaxDelay = TimeSpan.FromMilliseconds(Pick(1, 5, 50));
        Machines.AddRange(Enumerable.Range(1, Pick(3, 3, 4, 5)).Select(static number => new HostMachine(number)));
        _managers = Pick(3, Machines.Count == 5 ? 5 : 3);
        _tick = TimeSpan.FromMilliseconds(Pick(100, 300, 500));

        // With a short delay, managers are replaced during other faults.
        _replacementDelay = TimeSpan.FromSeconds(Pick(20, 20, 30, 30, 45, 60, 60, 300));
        Authority = new SimulatedCa(Loop);
        Shop = new SimulatedShop(Loop);
        Sharing = new SimulatedSharing(this);
        Broadcast = new SimulatedBroadcast(Loop, () => Shop.IsOpen);
        _rules = new HostRules(this, _managers);
        HasVolumes = seed % 4 != 2;
        NonVoter = seed % 5 is 1 or 4 && Machines.Count > _managers ? Machines[^1] : null;
        _longLease = TimeSpan.FromSeconds(seed % 3 == 0 ? 45 : (seed % 3 == 1 ? 15 : 90));
        _supervisor = Loop.AddHost("supervisor");
        Shop.Crash = CrashAndRestart;
        Shop.HasVolumes = HasVolumes;
        foreach (HostMachine machine in Machines)
        {
            machine.MemoryLimit = SmallMemory + ((long)((seed + (ulong)machine.Name[^1]) % 3) * 1024 * 1024);
        }
    }

    /// <summary>Gets whether state directories outlive their processes. If not, only one machine fails at a time.</summary>
    public bool HasVolumes { get; }

    /// <summary>Gets the machine that declines to vote and is not in the peer list, or null if there is none.</summary>
    public HostMachine? NonVoter { get; }

    public SimulatedApplication Application { get; } = new();

    public SimulatedShop Shop { get; }

    public SimulatedSharing Sharing { get; }

    public SimulatedBroadcast Broadcast { get; }

    public SimulatedStorage Storage { get; } = new();

    public SimulatedCa Authority { get; }

    /// <summary>Starts all machines, and waits for a leader.</summary>
    public void StartMachines()
    {
        PowerOnAll();
        Require(Loop.RunUntil(() => FindLeader() is not null, Limit), "the cluster did not start");
    }

    /// <summary>Starts all machines, and waits until all invariants hold.</summary>
    public void Start()
    {
        StartMachines();
        HostMachine first = FindLeader()!;
        Loop.Run(
            first.Host.Create("operator"),
            async () =>
            {
                await first.Node.Client.Networks.CreateAsync(NetworkBuilder.Overlay(SimulatedApplication.Network));
                await SimulatedSharing.CreateConfigAsync(first.Node);
                await first.Node.Client.Volumes.CreateAsync(
                    VolumeBuilder.Create(SimulatedApplication.Volume, SimulatedStorage.PluginName).AllNodes().Shared()
                );
            },
            Limit
        );
        Settle(withSchedule: false);
    }

    /// <summary>Injects one fault, and advances time.</summary>
    public void Execute(HostFault fault)
    {
        HostMachine machine = Machines[fault.Host];
        if (fault.Kind is HostFaultKind.Restart or HostFaultKind.Pause && !machine.Responds)
        {
            return;
        }

        Note($"- {fault}");
        CountEffect(fault.Kind);
        Shop.Open();
        Shop.WasClockSet |= fault.ClockOffset != TimeSpan.Zero;
        Sharing.Change();
        Application.Load += Random.Next(SimulatedApplication.LoadPerReplica / 2);
        switch (fault.Kind)
        {
            case HostFaultKind.GrayNetwork:
                BreakNetwork(machine, Machines[fault.Other]);
                break;
            case HostFaultKind.CorruptFile:
                CorruptFile(fault);
                break;
            case >= HostFaultKind.PoisonJob:
                InjectJobFault(machine, fault);
                break;
            case < HostFaultKind.Heal and not HostFaultKind.SetClock when !HasVolumes:
                FailWithoutVolume(machine, fault);
                break;
            case HostFaultKind.Restart:
                Stop(machine);
                StartAgain(machine);
                break;
            case HostFaultKind.Crash:
                StartAgain(machine);
                break;
            case HostFaultKind.TurnOff:
                TurnOff(machine);
                break;
            case HostFaultKind.Isolate:
                Isolate(machine);
                break;
            case HostFaultKind.Pause:
                machine.Host.Pause(fault.Length);
                break;
            case HostFaultKind.ChangeAddress:
                ChangeAddress(machine, IPAddress.Parse($"10.0.1.{++_addresses}"));
                break;
            case HostFaultKind.SetClock:
                machine.ClockOffset = fault.ClockOffset;
                break;
            case HostFaultKind.StartWithWrongClock:
                TurnOff(machine);
                machine.ClockOffset = fault.ClockOffset;
                Start(machine);
                break;
            case HostFaultKind.ReturnLate:
                TurnOff(machine);
                RunFor(_replacementDelay + FailoverTime);
                StartAgain(machine);
                break;
            case HostFaultKind.Heal:
                Heal();
                break;
            case > HostFaultKind.Heal:
                Overload(machine, fault);
                break;
            default:
                ReplaceDirectory(machine, fault);
                break;
        }

        RunFor(fault.Wait);
    }

    /// <summary>Clears all faults, and waits until all invariants hold.</summary>
    /// <param name="withSchedule">True to also wait until an occurrence that is due after the faults has run.</param>
    /// <exception cref="InvariantViolationException">An invariant is not restored in time.</exception>
    public void Settle(bool withSchedule)
    {
        Note("- all faults end");
        Shop.Close();
        Heal();
        DateTimeOffset start = Loop.Now;
        string? problem;
        do
        {
            RunFor(CheckInterval);
            RemoveFormerNonVoters();
            ReleaseUnluckyWork();
            problem = _rules.FindProblem(withSchedule ? start : null) ?? Broadcast.FindProblem();
        } while (problem is not null && Loop.Now - start < Limit);

        Note($"- settled after {(Loop.Now - start).TotalSeconds:0} s");
        Require(problem is null, problem!);
    }

    /// <summary>Advances time, and checks the invariants that must always hold.</summary>
    public override void RunFor(TimeSpan time)
    {
        for (TimeSpan left = time; left > TimeSpan.Zero; left -= CheckInterval)
        {
            Loop.RunFor(left < CheckInterval ? left : CheckInterval);
            _rules.Observe();
            Require(Broadcast.Violation is null, Broadcast.Violation!);

            // Jobs are isolated like any other feature, so a bug in them would otherwise be retried unnoticed.
            IReadOnlyList<string> faults = FindLeader()?.Node.Manager?.ExtensionProblems ?? [];
            Require(faults.Count == 0, string.Join("; ", faults));
        }
    }

    protected override void OnBoot(HostMachine machine)
    {
        base.OnBoot(machine);
        machine.Networks = new SimulatedNetworks(machine.Host.Time, TimeSpan.FromMilliseconds(Pick(1, 200)))
        {
            Description = new NodeDescription { Engine = new EngineDescription { Plugins = { NetworkObjects.DescribeDriver("overlay") } } },
        };
    }

    protected override void OnKilled(HostMachine machine) => Application.Crash(machine.Name);

    protected override void Configure(ISwarmBuilder node, HostMachine machine)
    {
        TimeSpan lease = machine.Lease = TimeSpan.FromSeconds(Pick(6, 10, 15));
        node.Services.Configure<SwarmNodeOptions>(options =>
        {
            options.Peers = [.. Machines.Where(m => m != NonVoter).Select(static m => m.Name)];
            options.Cluster.CanVote = machine != NonVoter;
            options.Secret = "0123456789abcdef0123456789abcdef";
            options.Cluster.Managers = _managers;
            options.Storage.IsEphemeral = !HasVolumes;
        });
        node.Services.Configure<LeaseOptions>(options =>
        {
            options.Duration = lease;
            options.LongJobDuration = _longLease;
        });
        node.Services.AddSingleton(
            new ManagerConsensusOptions
            {
                TickInterval = _tick,
                Node = Pick(new RaftNodeOptions(), new RaftNodeOptions { SnapshotBytes = 32 * 1024, KeepBytes = 1024 }),
            }
        );
        node.Services.AddSingleton<INodeNetworks>(machine.Networks);
        Rpc.IVolumePlugins plugins = Storage.CreatePlugins(machine.Name);
        node.Services.Configure<Agent.SwarmAgentOptions>(agent => agent.UseVolumePlugins(plugins));
        node.Services.AddSingleton(new ManagerSetup((manager, _) => manager.UseVolumePlugins(plugins)));
        Application.AddTo(node, machine.Name);
        Shop.AddTo(node);
        Shop.AddOutboxTo(node);
        Sharing.AddTo(node);
        Broadcast.AddTo(node);
    }

    // Small limits exercise rare code paths, such as splitting a write or a message.
    protected override SwarmManagerOptions CreateManagerOptions() =>
        new()
        {
            Store = new StoreWriterOptions
            {
                MaxCommandsPerTurn = Pick(1, 256),
                MaxWritesPerController = Pick(2, 1_000),
                MaxEntriesInFlight = Pick(1, 64),
            },
            Dispatcher = new DispatcherOptions
            {
                AssignmentBatchChanges = Pick(1, 100),
                MaxWriteItems = Pick(1, 500),
                MaxWritesInFlight = Pick(1, 32),
                HeartbeatJitter = Pick(0, 0.1),
            },
            ReplacementDelay = _replacementDelay,
            OrderCertificate = (_, _, host, _, time, cancellationToken) => Authority.OrderAsync(host, time, cancellationToken),
        };

    private void Heal()
    {
        StopFaults();
        PowerOnAll();
    }

    // Raft needs a majority of intact disks, so these faults are injected only into an otherwise healthy cluster, which must recover from
    // each.
    private void ReplaceDirectory(HostMachine machine, HostFault fault)
    {
        Settle(withSchedule: false);
        MachineDirectory before = machine.Directory.Copy();
        if (fault.Kind == HostFaultKind.RestoreReplacedDirectory)
        {
            StartWith(machine, MachineDirectory.Create());
        }
        else if (fault.Kind == HostFaultKind.RestoreOlderDirectory)
        {
            // An entry that this manager forgets must still be stored on a majority.
            RunFor(fault.Length);
            Settle(withSchedule: false);
        }
        else if (fault.Kind == HostFaultKind.CopyOtherDirectory)
        {
            // If the original lost its session at the same time, there would be no way to tell which of the two is the copy.
            TurnOff(machine);
            RunFor(FailoverTime);
        }

        StartWith(
            machine,
            fault.Kind switch
            {
                HostFaultKind.LoseDirectory => MachineDirectory.Create(),
                HostFaultKind.CopyOtherDirectory => Machines[fault.Other].Directory.Copy(),
                _ => before,
            }
        );
    }

    // A non-voting host has no address by which the leader could recognize its machine, so an operator removes its former nodes.
    private void RemoveFormerNonVoters()
    {
        if (!HasVolumes || NonVoter is not { IsOff: false, Node.Status.IsReady: true } || FindLeader() is not { } leader)
        {
            return;
        }

        foreach (Node node in leader.Node.Manager!.Writer.Committed.All<Node>())
        {
            if (
                node.Description?.Hostname == NonVoter.Name
                && node.Id != NonVoter.Node.NodeId
                && node.Status.State == NodeStatus.Types.State.Down
            )
            {
                _ = leader.Host.Create("operator").RunAsync(() => leader.Node.Client.Nodes.RemoveAsync(node.Id));
            }
        }
    }

    // Three kills in a row look exactly like a crash loop, so the quarantine is correct, and an operator lifts it.
    private void ReleaseUnluckyWork()
    {
        if (FindLeader() is not { } leader)
        {
            return;
        }

        Store.StoreView state = leader.Node.Manager!.Writer.Committed;
        foreach (
            Api.Objects.ClusterTask task in state.All<Api.Objects.ClusterTask>().Where(static t => t.DesiredState == Api.TaskState.Ready)
        )
        {
            // A replica's first quarantine is short enough to wait out.
            if (
                ReplicaCrashes.Of(task) is { Phase: SuspectPhase.Quarantined, Count: > CrashPolicy.MaxCrashes } crashes
                && Application.CountKills(task.ServiceId, task.Slot) >= crashes.Count
            )
            {
                _ = leader
                    .Host.Create("operator")
                    .RunAsync(() =>
                        leader.Node.Client.Services.EditAsync(task.ServiceId, spec => spec.Task.ForceUpdate = task.Spec.ForceUpdate + 1)
                    );
            }
        }

        foreach (Api.Ext.WorkStatus work in ClaimRecords.GetAllWork(state))
        {
            foreach (string key in work.QuarantinedKeys)
            {
                if (
                    ClaimRecords.FindClaim(state, $"{work.Work}/{key}")?.Crashes?.CrashedLeaseIds.Count(Shop.WasKilled)
                    >= CrashPolicy.MaxCrashes
                )
                {
                    _ = leader.Host.Create("operator").RunAsync(() => leader.Node.Client.Work.RetryAsync(work.Work, key));
                }
            }
        }
    }

    private void StartWith(HostMachine machine, MachineDirectory directory)
    {
        TurnOff(machine);
        Storage.Destroy(machine.Name);
        machine.Directory = directory;
        Start(machine);
        Settle(withSchedule: false);
    }

    private void Stop(HostMachine machine)
    {
        // A process that is still starting is killed instead.
        if (machine.Started.IsCompleted)
        {
            Task stopped = BeginStop(machine);
            // Shutdown has many steps, and each may have to wait for the thread pool or a quorum's disks.
            bool isSlow = machine.Host.Load.PoolDelay > TimeSpan.Zero || Machines.Any(static m => m.Host.Load.DiskDelay > TimeSpan.Zero);
            TimeSpan limit = TimeSpan.FromMinutes(isSlow ? 60 : 2);
            // A job can crash the process in the meantime.
            Require(Loop.RunUntil(() => stopped.IsCompleted || machine.IsOff, limit), $"{machine.Name} did not stop");
            Require(!stopped.IsFaulted, $"{machine.Name} threw while stopping: {stopped.Exception}");
        }

        TurnOff(machine);
    }

    private void TurnOff(HostMachine machine, bool? silently = null, bool cutsPower = true)
    {
        if (!machine.IsOff)
        {
            Kill(machine, silently ?? Pick(true, false), cutsPower);
        }
    }

    // The supervisor may already have restarted it after a job crashed it.
    private void StartAgain(HostMachine machine)
    {
        TurnOff(machine);
        Start(machine);
    }
}
