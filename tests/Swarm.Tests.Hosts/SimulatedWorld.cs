// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.Metrics;
using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using Swarm.Agent;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Hosting;
using Swarm.Hosting.Internal;
using Swarm.Jobs;
using Swarm.Manager;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Swarm.Runtime;
using Swarm.Testing;

namespace Swarm.Tests.Hosts;

/// <summary>
/// The base harness for host simulations. It models machines, their network, clocks and disks on one thread in simulated time, and is
/// deterministic for a given seed. Derived classes add a workload, or faults and invariants; see this folder's README for a list.
/// </summary>
internal abstract class SimulatedWorld<TMachine> : ILinkPolicy, IDisposable
    where TMachine : SimulatedMachine
{
    private readonly InMemoryNetwork _connections;
    private readonly bool _keepsLogs;

    /// <summary>Creates a world without machines.</summary>
    /// <param name="seed">The seed for all random choices.</param>
    /// <param name="keepsLogs">Whether to include node logs in <see cref="Log"/>.</param>
    /// <param name="issuer">The certificate issuer, or null to use a fast simulated one.</param>
    /// <param name="passesObjects">Whether to skip message serialization for speed.</param>
    protected SimulatedWorld(ulong seed, bool keepsLogs, CertificateIssuer? issuer = null, bool passesObjects = false)
    {
        _keepsLogs = keepsLogs;
        Loop = new SimulationLoop(seed);
        Network = new SimulatedNetwork(Loop);
        Issuer = issuer ?? new SimulatedCertificateIssuer(Loop.ForkRandom());
        Random = Loop.ForkRandom();
        _connections = new InMemoryNetwork(
            new InMemoryNetworkOptions
            {
                Policy = this,
                Issuer = Issuer,
                FindHost = (caller, name) => name == "127.0.0.1" ? caller : FindMachine(name)?.Name,
                SkipSerialization = passesObjects,
                ConnectRoundTrips = 3,
            }
        );
    }

    public SimulationLoop Loop { get; }

    public SimulatedNetwork Network { get; }

    public CertificateIssuer Issuer { get; }

    /// <summary>Gets the machines in creation order.</summary>
    public List<TMachine> Machines { get; } = [];

    /// <summary>Gets the faults, commands and log messages recorded so far.</summary>
    public List<string> Log { get; } = [];

    public string History => string.Join('\n', Log);

    /// <summary>Gets how many times each kind of fault or command took effect.</summary>
    public Dictionary<string, int> Effects { get; } = [];

    protected SeededRandom Random { get; }

    /// <summary>Gets the timeout for waits, in simulated time.</summary>
    protected TimeSpan Limit { get; init; } = TimeSpan.FromMinutes(5);

    /// <summary>
    /// Finds the leader with the highest term. During a partition, a deposed leader may still consider itself the leader.
    /// </summary>
    public TMachine? FindLeader() =>
        Machines
            .Where(static m => !m.IsOff && m.Node.Manager is { Writer.IsLeading: true })
            .MaxBy(static m => m.Node.Manager!.Writer.LeadingTerm);

    /// <summary>
    /// Boots a machine that is off and starts its application, without waiting for <see cref="SimulatedMachine.Started"/>.
    /// </summary>
    /// <param name="configure">Configures the options for this start only.</param>
    public void Start(TMachine machine, Action<SwarmNodeOptions>? configure = null)
    {
        SwarmNodeDependencies dependencies = Boot(machine);
        machine.Program = new TestNodeHost(new SwarmNodeOptions { Hostname = machine.Name }, dependencies, node =>
        {
            node.Services.AddSingleton<SimulatedMachine>(machine)
                .AddSingleton<ExceptionText, SimulatedExceptionText>()
                .AddSingleton<IMeterFactory>(machine.Meters)
                .AddSingleton(dependencies.Network);
            if (machine.Discovery is { } discovery)
            {
                node.Services.AddSingleton(discovery);
            }

            Configure(node, machine);
            node.Services.Configure<SwarmNodeOptions>(options => configure?.Invoke(options));
        });
        machine.Started = machine.Host.Create("start").RunAsync(() => machine.Program.StartServicesAsync());
    }

    /// <summary>Sends SIGTERM. The machine stays on.</summary>
    /// <returns>A task that completes when the application has stopped.</returns>
    public Task BeginStop(TMachine machine)
    {
        Note($"{machine.Name} stops");
        return machine.Host.Create("stop").RunAsync(machine.Program.StopAsync);
    }

    /// <summary>Kills a machine's process without a graceful shutdown.</summary>
    /// <param name="machine">The machine, which may already be off.</param>
    /// <param name="silently">Whether other machines can detect the crash only by timing out.</param>
    /// <param name="cutsPower">Whether unflushed disk writes are lost.</param>
    public void Kill(TMachine machine, bool silently = false, bool cutsPower = true)
    {
        if (machine.IsOff)
        {
            return;
        }

        Note($"{machine.Name} is off");
        machine.Host.Crash();
        _connections.Crash(machine.Name, silently);
        if (cutsPower)
        {
            machine.Directory.Disk.CutPower();
        }
        else
        {
            machine.Directory.Disk.KillProcess();
        }

        machine.Meters.Dispose();
        OnKilled(machine);
    }

    /// <summary>Drops all packets to and from a machine.</summary>
    public void Isolate(TMachine machine)
    {
        machine.IsIsolated = true;
        Network.Isolate(machine.Name);
    }

    /// <summary>Breaks the connections between a machine and all others.</summary>
    public void ResetConnections(TMachine machine)
    {
        foreach (TMachine other in Machines.Where(m => m != machine))
        {
            _connections.Break(machine.Name, other.Name);
        }
    }

    /// <summary>Silently drops the connections that one machine has open to another, like a NAT that forgets them. New ones work.</summary>
    public void BlackHoleConnections(TMachine client, TMachine server) => _connections.BlackHole(client.Name, server.Name);

    /// <summary>Changes a running machine's IP address and resets its connections.</summary>
    public void ChangeAddress(TMachine machine, IPAddress address)
    {
        machine.Address = address;
        machine.OnAddressChanged?.Invoke();
        ResetConnections(machine);
    }

    /// <summary>Clears all network, clock and load faults. Machines that are off stay off.</summary>
    public void StopFaults()
    {
        Network.StopFaults();
        foreach (TMachine machine in Machines)
        {
            machine.IsIsolated = false;
            machine.ClockOffset = TimeSpan.Zero;
            machine.Host?.Load.Reset();
        }
    }

    /// <summary>Starts all machines that are off.</summary>
    public void PowerOnAll() => Machines.FindAll(static m => m.IsOff).ForEach(machine => Start(machine));

    /// <summary>Adds a network host that is not a cluster node.</summary>
    public InMemoryHost AddExternalHost(string name, Mailbox mailbox) => _connections.AddHost(name, mailbox);

    public void RunFor(double seconds) => RunFor(TimeSpan.FromSeconds(seconds));

    public virtual void RunFor(TimeSpan time) => Loop.RunFor(time);

    /// <summary>Runs until a condition is met, checking after every step, and returns the elapsed simulated seconds.</summary>
    public double Until(Func<bool> condition)
    {
        DateTimeOffset start = Loop.Now;
        if (!Loop.RunUntil(condition, Limit))
        {
            Assert.Fail($"The condition is still false after {Limit}.\n{string.Join('\n', Log.TakeLast(20))}");
        }

        return (Loop.Now - start).TotalSeconds;
    }

    /// <summary>Runs until a task completes, rethrowing any exception.</summary>
    public void Await(Task task)
    {
        Until(() => task.IsCompleted);
        task.GetAwaiter().GetResult();
    }

    public T Await<T>(Task<T> task)
    {
        Await((Task)task);
        return task.Result;
    }

    /// <summary>Adds a line to <see cref="Log"/>.</summary>
    public void Note(string text) => Log.Add($"{Loop.Now:HH:mm:ss.fff} {text}");

    public int Logged(string text) => Log.Count(line => line.Contains(text, StringComparison.Ordinal));

    public void CountEffect(Enum kind) => Effects[$"{kind}"] = Effects.GetValueOrDefault($"{kind}") + 1;

    public void Dispose() => Machines.ForEach(static machine => machine.Meters.Dispose());

    LinkDecision ILinkPolicy.Decide(string from, string to, int size) =>
        from != to && IsSilent(to) ? LinkDecision.Drop() : Network.Decide(from, to, size);

    bool ILinkPolicy.IsBlocked(string client, string server) => ((ILinkPolicy)Network).IsBlocked(client, server);

    protected static void Require(bool holds, string problem)
    {
        if (!holds)
        {
            throw new InvariantViolationException(problem);
        }
    }

    /// <summary>Returns a callback that configures a node to join the specified manager's cluster.</summary>
    public static Action<SwarmNodeOptions> Join(SwarmNode manager, string address, NodeRole role)
    {
        JoinTokens tokens = manager.Manager!.Writer.Committed.All<Cluster>().Single().RootCa.JoinTokens;
        return options =>
        {
            options.Cluster.JoinAddress = address;
            options.Cluster.JoinToken = role == NodeRole.Manager ? tokens.Manager : tokens.Worker;
        };
    }

    /// <summary>Configures an application's options and workload at startup.</summary>
    protected virtual void Configure(ISwarmBuilder node, TMachine machine) =>
        node.Services.Configure<SwarmNodeOptions>(options => options.Addresses.Listen = machine.Endpoint);

    /// <summary>Prepares a new process before any code runs in it.</summary>
    protected virtual void OnBoot(TMachine machine) => machine.Host.IsMeasured = true;

    /// <summary>Called after a machine's process is killed.</summary>
    protected virtual void OnKilled(TMachine machine) { }

    /// <summary>Answers a machine's DNS query.</summary>
    protected virtual IPAddress[] Resolve(TMachine machine, string name) => FindMachine(name) is { } found ? [found.Address] : [];

    /// <summary>Returns whether an address with no listener drops packets instead of refusing connections immediately.</summary>
    protected virtual bool IsSilent(string address) => false;

    protected virtual SwarmManagerOptions CreateManagerOptions() => new();

    protected TMachine? FindMachine(string nameOrAddress) =>
        Machines.Find(m => m.Name == nameOrAddress || m.Address.ToString() == nameOrAddress);

    protected T Pick<T>(params T[] choices) => choices[Random.Next(choices.Length)];

    /// <summary>Closes connections left open by a silent crash, which would otherwise keep the old application in memory.</summary>
    protected void CloseStaleConnections(TMachine machine) => _connections.Crash(machine.Name);

    /// <summary>Starts a process on a machine and returns the dependencies for running a node in it.</summary>
    /// <param name="executors">The executor factory, or null if the application registers the executors.</param>
    /// <param name="identity">Overrides the machine's identity store.</param>
    /// <param name="tasks">Overrides the machine's task state store.</param>
    protected SwarmNodeDependencies Boot(
        TMachine machine,
        Func<SimulatedHost, IReadOnlyList<IExecutor>>? executors = null,
        INodeIdentityStore? identity = null,
        TaskStateStore? tasks = null
    )
    {
        Note($"{machine.Name} starts at {machine.Address}");
        SimulatedHost host = machine.Host = Loop.AddHost(machine.Name, machine.ClockOffset);
        host.Load.MemoryLimit = machine.MemoryLimit;
        machine.Meters.Dispose();
        machine.Meters = new SimulatedMeters();
        OnBoot(machine);
        var transport = new InMemoryNodeTransport(
            _connections.AddHost(machine.Name, host.CreateDedicated("network")),
            host.Create("services")
        )
        {
            CriticalServices = host.CreateDedicated("links"),
        };
        return new SwarmNodeDependencies
        {
            Executors = executors?.Invoke(host) ?? [],
            Identity = identity ?? machine.Directory.Identity,
            Tasks = tasks ?? machine.Directory.Tasks,
            ManagerState = machine.Directory.Manager,
            Transport = machine.Transport(transport),
            Network = CreateNetwork(machine),
            Discovery = machine.Discovery,
            Issuer = Issuer,
            Mailboxes = host,
            Ids = new SeededIdGenerator(Random.Fork()),
            Seed = Loop.Seed + (ulong)host.Id,
            Manager = CreateManagerOptions(),
            Meters = machine.Meters,
            Loggers = _keepsLogs ? new SimulatedLoggers(text => Note($"    {machine.Name}: {text}")) : NullLoggerFactory.Instance,
        };
    }

    private MachineNetwork CreateNetwork(TMachine machine) =>
        new()
        {
            Resolve = (name, _) => Task.FromResult(Resolve(machine, name)),
            GetAddresses = () => [machine.Address],
            HasAddress = address => machine.HidesAddresses ? throw new IOException("no file descriptors") : address.Equals(machine.Address),
            FindSource = _ => machine.Address,
            WatchAddresses = changed =>
            {
                machine.OnAddressChanged = changed;
                return static () => { };
            },
        };
}
