// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.Metrics;
using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using Swarm.Agent.Internal;
using Swarm.Api;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Hosting.Internal;
using Swarm.Hosting.Tests.Life;
using Swarm.Manager;
using Swarm.Raft;
using Swarm.Raft.Storage;
using Swarm.Rpc.Internal;
using Swarm.Runtime;
using Swarm.Store;
using Swarm.Testing;

namespace Swarm.Hosting.Tests.Hosts;

/// <summary>
/// Complete applications with <see cref="SwarmNodeOptions.Peers"/>, in one thread with simulated time. The seed selects their number, their
/// options and their limits. No operator helps them. The same seed gives the same run.
/// </summary>
internal sealed partial class SimulatedHosts : IDisposable
{
    // The time in which the cluster notices a lost machine, and has a leader again.
    private static readonly TimeSpan FailoverTime = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(25);
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(1);

    private readonly SimulatedNetwork _network;
    private readonly InMemoryNetwork _connections;
    private readonly SimulatedCertificateIssuer _issuer;
    private readonly SeededRandom _random;
    private readonly HostRules _rules;
    private readonly List<string> _history = [];
    private readonly bool _keepsLogs;
    private readonly int _managers;
    private readonly TimeSpan _tick;
    private readonly TimeSpan _replacementDelay;
    private int _addresses;

    public SimulatedHosts(ulong seed, bool keepsLogs)
    {
        Loop = new SimulationLoop(seed);
        _keepsLogs = keepsLogs;
        _network = new SimulatedNetwork(Loop);
        _issuer = new SimulatedCertificateIssuer(Loop.ForkRandom());
        _random = Loop.ForkRandom();
        _connections = new InMemoryNetwork(
            new InMemoryNetworkOptions
            {
                Policy = _network,
                Issuer = _issuer,
                FindHost = FindHost,
            }
        );
        _network.Options.MaxDelay = TimeSpan.FromMilliseconds(Pick(1, 5, 50));
        Machines = [.. Enumerable.Range(1, Pick(3, 3, 4, 5)).Select(static number => new SimulatedMachine(number))];
        _managers = Pick(3, Machines.Count == 5 ? 5 : 3);
        _tick = TimeSpan.FromMilliseconds(Pick(100, 300, 500));

        // With a short delay, managers are replaced during other faults.
        _replacementDelay = TimeSpan.FromSeconds(Pick(20, 20, 30, 30, 45, 60, 60, 300));
        Authority = new SimulatedAuthority(Loop);
        Shop = new Claims.SimulatedShop(Loop);
        Sharing = new SimulatedSharing(this);
        _rules = new HostRules(this, _managers);
        HasVolumes = seed % 4 != 2;
        _longLease = TimeSpan.FromSeconds(seed % 3 == 0 ? 45 : (seed % 3 == 1 ? 15 : 90));
        _supervisor = Loop.AddHost("supervisor");
        Shop.Crash = CrashAndRestart;
        foreach (SimulatedMachine machine in Machines)
        {
            machine.MemoryLimit = SmallMemory + ((long)((seed + (ulong)machine.Name[^1]) % 3) * 1024 * 1024);
        }
    }

    public SimulationLoop Loop { get; }

    public IReadOnlyList<SimulatedMachine> Machines { get; }

    /// <summary>Gets whether the directories outlive their processes. If not, only one machine fails at a time.</summary>
    public bool HasVolumes { get; }

    public SimulatedApplication Application { get; } = new();

    public Claims.SimulatedShop Shop { get; }

    public SimulatedSharing Sharing { get; }

    public SimulatedStorage Storage { get; } = new();

    public SimulatedAuthority Authority { get; }

    public string History => string.Join('\n', _history);

    public Dictionary<string, int> Effects { get; } = [];

    /// <summary>Gets the leader of the newest term. Null if there is none.</summary>
    public SimulatedMachine? Leader =>
        Machines
            .Where(static m => !m.IsOff && m.Node.Manager is { Writer.IsLeading: true })
            .MaxBy(static m => m.Node.Manager!.Writer.LeadingTerm);

    /// <summary>Starts all machines, and waits for a leader.</summary>
    public void StartMachines()
    {
        foreach (SimulatedMachine machine in Machines)
        {
            Start(machine);
        }

        Require(Loop.RunUntil(() => Leader is not null, Limit), "the cluster starts");
    }

    /// <summary>Starts all machines, and waits until all rules hold.</summary>
    public void Start()
    {
        StartMachines();
        SimulatedMachine first = Leader!;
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

    /// <summary>Causes one fault, and lets some time pass.</summary>
    public void Execute(HostFault fault)
    {
        SimulatedMachine machine = Machines[fault.Host];
        if (fault.Kind is HostFaultKind.Restart or HostFaultKind.Pause && !machine.Responds)
        {
            return;
        }

        Note($"- {fault}");
        Effects[$"{fault.Kind}"] = Effects.GetValueOrDefault($"{fault.Kind}") + 1;
        Shop.Open();
        Sharing.Change();
        Application.Load += _random.Next(SimulatedApplication.LoadPerReplica / 2);
        switch (fault.Kind)
        {
            case HostFaultKind.DamageFile:
                DamageFile(fault);
                break;
            case >= HostFaultKind.PoisonJob:
                BurdenWithJobs(machine, fault);
                break;
            case < HostFaultKind.Heal and not HostFaultKind.SetClock when !HasVolumes:
                FailWithoutVolume(machine, fault);
                break;
            case HostFaultKind.Restart:
                Stop(machine);
                Start(machine);
                break;
            case HostFaultKind.Crash:
                TurnOff(machine);
                Start(machine);
                break;
            case HostFaultKind.TurnOff:
                TurnOff(machine);
                break;
            case HostFaultKind.Isolate:
                machine.IsIsolated = true;
                _network.Isolate(machine.Name);
                break;
            case HostFaultKind.Pause:
                machine.Host.Pause(fault.Length);
                break;
            case HostFaultKind.ChangeAddress:
                ChangeAddress(machine);
                break;
            case HostFaultKind.SetClock:
                machine.Host.ClockOffset = machine.ClockOffset = fault.ClockOffset;
                break;
            case HostFaultKind.StartWithWrongClock:
                TurnOff(machine);
                machine.ClockOffset = fault.ClockOffset;
                Start(machine);
                break;
            case HostFaultKind.ReturnLate:
                TurnOff(machine);
                RunFor(_replacementDelay + FailoverTime);
                Start(machine);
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

    /// <summary>Ends all faults, and waits until all rules hold.</summary>
    /// <param name="withSchedule">True to also wait until a planned time that comes after the faults has run.</param>
    /// <exception cref="BrokenRuleException">A rule does not hold in time.</exception>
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
            problem = _rules.FindProblem(withSchedule ? start : null);
        } while (problem is not null && Loop.Now - start < Limit);

        Note($"- settled after {(Loop.Now - start).TotalSeconds:0} s");
        Require(problem is null, problem!);
    }

    /// <summary>Lets time pass, and checks the rules that must hold at all times.</summary>
    public void RunFor(TimeSpan time)
    {
        for (TimeSpan left = time; left > TimeSpan.Zero; left -= CheckInterval)
        {
            Loop.RunFor(left < CheckInterval ? left : CheckInterval);
            _rules.Observe();
        }
    }

    public void Dispose()
    {
        foreach (SimulatedMachine machine in Machines)
        {
            machine.Meters?.Dispose();
        }
    }

    private static void Require(bool holds, string problem)
    {
        if (!holds)
        {
            throw new BrokenRuleException(problem);
        }
    }

    private T Pick<T>(params T[] choices) => choices[_random.Next(choices.Length)];

    private void Note(string text) => _history.Add($"{Loop.Now:HH:mm:ss.fff} {text}");

    private string? FindHost(string caller, string name) =>
        name == "127.0.0.1" ? caller : Machines.FirstOrDefault(m => m.Name == name || m.Address.ToString() == name)?.Name;

    private void Heal()
    {
        _network.Heal();
        foreach (SimulatedMachine machine in Machines)
        {
            machine.IsIsolated = false;
            machine.ClockOffset = TimeSpan.Zero;
            machine.Host.ClockOffset = TimeSpan.Zero;
            machine.Host.Load.Reset();
            if (machine.IsOff)
            {
                Start(machine);
            }
        }
    }

    private void ChangeAddress(SimulatedMachine machine)
    {
        machine.Address = IPAddress.Parse($"10.0.1.{++_addresses}");
        machine.OnAddressChanged?.Invoke();
        foreach (SimulatedMachine other in Machines.Where(m => m != machine))
        {
            _connections.Break(machine.Name, other.Name);
        }
    }

    // Raft needs a majority with intact disks. So these faults happen to a cluster without other faults, and it must recover from each.
    private void ReplaceDirectory(SimulatedMachine machine, HostFault fault)
    {
        Settle(withSchedule: false);
        MachineDirectory before = machine.Directory.Copy();
        if (fault.Kind == HostFaultKind.RestoreReplacedDirectory)
        {
            StartWith(machine, MachineDirectory.Create());
        }
        else if (fault.Kind == HostFaultKind.RestoreOlderDirectory)
        {
            // A manager that forgets an entry must not have been a part of its only majority.
            RunFor(fault.Length);
            Settle(withSchedule: false);
        }
        else if (fault.Kind == HostFaultKind.CopyOtherDirectory)
        {
            // If the original loses its session at the same time, nobody can know which of the two is the copy.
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

    private void StartWith(SimulatedMachine machine, MachineDirectory directory)
    {
        TurnOff(machine);
        Storage.Destroy(machine.Name);
        machine.Directory = directory;
        Start(machine);
        Settle(withSchedule: false);
    }

    private void Stop(SimulatedMachine machine)
    {
        // A program whose start still waits is killed.
        if (machine.Started.IsCompleted)
        {
            Task stopped = machine.Host.Create("stop").RunAsync(machine.Program.StopAsync);
            // A stop has many steps. Each of them can wait for the thread pool, or for the disks of a quorum.
            bool isSlow = machine.Host.Load.PoolDelay > TimeSpan.Zero || Machines.Any(static m => m.Host.Load.DiskDelay > TimeSpan.Zero);
            TimeSpan limit = TimeSpan.FromMinutes(isSlow ? 60 : 2);
            // A request can end the process meanwhile.
            Require(Loop.RunUntil(() => stopped.IsCompleted || machine.IsOff, limit), $"{machine.Name} does not stop");
            Require(!stopped.IsFaulted, $"the stop of {machine.Name} has thrown: {stopped.Exception}");
        }

        TurnOff(machine);
    }

    private void TurnOff(SimulatedMachine machine, bool? silently = null, bool cutsPower = true)
    {
        if (!machine.IsOff)
        {
            machine.Host.Crash();
            _connections.Crash(machine.Name, silently ?? Pick(true, false));
            if (cutsPower)
            {
                machine.Directory.Disk.CutPower();
            }
            else
            {
                machine.Directory.Disk.KillProcess();
            }

            Application.Crash(machine.Name);
        }
    }

    private void Start(SimulatedMachine machine)
    {
        if (machine.Host is { Crashed: false })
        {
            // The supervisor has started it again, after a request had ended it.
            TurnOff(machine);
        }
        Note($"{machine.Name} starts at {machine.Address}");
        SimulatedHost host = Loop.AddHost(machine.Name, machine.ClockOffset);
        host.IsMeasured = true;
        host.Load.MemoryLimit = machine.MemoryLimit;
        machine.Meters?.Dispose();
        machine.Host = host;
        machine.Meters = new SimulatedMeters();
        machine.Networks = new SimulatedNetworks(host.Time, TimeSpan.FromMilliseconds(Pick(1, 200)))
        {
            Description = new NodeDescription { Engine = new EngineDescription { Plugins = { NetworkDrivers.Describe("overlay") } } },
        };
        var dependencies = new SwarmNodeDependencies
        {
            Executors = [],
            Identity = machine.Directory.Identity,
            Tasks = machine.Directory.Tasks,
            Transport = new InMemoryNodeTransport(_connections.AddHost(machine.Name, host.CreateVital("network")), host.Create("services"))
            {
                VitalServices = host.CreateVital("links"),
            },
            Issuer = _issuer,
            Mailboxes = host,
            Ids = new SeededIdGenerator(_random.Fork()),
            ManagerState = new ManagerStateDirectory("/state", machine.Directory.Disk)
            {
                LogOptions = static path => new RaftDiskOptions { Directory = path, SegmentBytes = RaftDiskOptions.MinSegmentBytes },
            },
            Manager = CreateManagerOptions(),
            Loggers = _keepsLogs ? new SimulatedLoggers(text => Note($"    {machine.Name}: {text}")) : NullLoggerFactory.Instance,
        };
        machine.Program = new TestNodeHost(new SwarmNodeOptions { Hostname = machine.Name }, dependencies, node =>
            Configure(node, machine)
        );
        machine.Started = host.Create("start").RunAsync(() => machine.Program.StartServicesAsync());
    }

    private void Configure(ISwarmBuilder node, SimulatedMachine machine)
    {
        TimeSpan lease = TimeSpan.FromSeconds(Pick(6, 10, 15));
        node.Services.Configure<SwarmNodeOptions>(options =>
        {
            options.Peers = [.. Machines.Select(static m => m.Name)];
            options.Secret = "0123456789abcdef0123456789abcdef";
            options.Cluster.Managers = _managers;
            options.Leases.Duration = lease;
            options.Leases.LongJobDuration = _longLease;
            options.Storage.IsEphemeral = !HasVolumes;
        });
        node.Services.AddSingleton(
            new MachineNetwork
            {
                Resolve = (name, _) => Task.FromResult<IPAddress[]>([Machines.Single(m => m.Name == name).Address]),
                GetAddresses = () => [machine.Address],
                HasAddress = address =>
                    machine.HidesAddresses ? throw new IOException("no file descriptors") : address.Equals(machine.Address),
                WatchAddresses = changed =>
                {
                    machine.OnAddressChanged = changed;
                    return static () => { };
                },
            }
        );
        node.Services.AddSingleton(
            new ManagerConsensusOptions
            {
                TickInterval = _tick,
                Node = Pick(new RaftNodeOptions(), new RaftNodeOptions { SnapshotBytes = 32 * 1024, KeepBytes = 1024 }),
            }
        );
        node.Services.AddSingleton<IMeterFactory>(machine.Meters!);
        node.Services.AddSingleton<INodeNetworks>(machine.Networks);
        node.Services.AddSingleton(Storage.CreatePlugins(machine.Name));
        Application.AddTo(node, machine.Name);
        Shop.AddTo(node);
        Sharing.AddTo(node);
    }

    // Small limits let rare branches run, such as the split of a write or of a message.
    private SwarmManagerOptions CreateManagerOptions() =>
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
            OrderCertificate = (_, _, host, time, cancellationToken) => Authority.OrderAsync(host, time, cancellationToken),
        };
}
