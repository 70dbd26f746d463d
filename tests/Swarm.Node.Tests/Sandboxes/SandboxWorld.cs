// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Microsoft.Extensions.DependencyInjection;
using Swarm.Agent.Tasks;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager;
using Swarm.Runtime;
using Swarm.Store;
using Swarm.Testing;

namespace Swarm.Hosting.Tests.Sandboxes;

/// <summary>Managers and one worker, whose fake containers survive a crash of the host process but not a power cut.</summary>
internal class SandboxWorld : SimulatedWorld<SandboxMachine>
{
    public const int EchoPort = 80;

    private readonly List<Func<FakeProcess, Task<int>>> _programs = [];

    protected SandboxWorld(ulong seed, bool keepsLogs, int managers)
        : base(seed, keepsLogs)
    {
        Limit = TimeSpan.FromMinutes(15);
        SimulatedHost engines = Loop.AddHost("engines");
        for (int number = 1; number <= managers + 1; number++)
        {
            Machines.Add(new SandboxMachine(number > managers ? "worker" : $"host-{number}", number, new(engines, engines.Time)));
        }
    }

    /// <summary>Gets an image whose default command serves <see cref="EchoPort"/>. It also has <c>cat</c> and <c>sleep</c>.</summary>
    public static ContainerSandboxBuilder Anywhere { get; } = Sandbox.Image("box");

    /// <summary>Gets the same image, pinned to the worker so that all data crosses the network.</summary>
    public static ContainerSandboxBuilder Box { get; } = Anywhere.Constraint("node.hostname==worker");

    public static ContainerRunBuilder AnywhereRun { get; } = RunBuilder.Image("box");

    public static ContainerRunBuilder BoxRun { get; } = AnywhereRun.Constraint("node.hostname==worker");

    public SandboxMachine Worker => Machines[^1];

    public StoreView State => FindLeader()?.Node.Manager!.Writer.Committed ?? StoreView.Empty;

    /// <summary>Gets every main program and command that was ever started.</summary>
    public List<FakeProcess> Started { get; } = [];

    /// <summary>Restarts a machine with an empty state directory, as a worker or as the first manager of a new cluster.</summary>
    public void LoseDirectory(SandboxMachine machine)
    {
        Crash(machine);
        machine.Directory = MachineDirectory.Create();
        Start(machine, machine == Worker ? Join(Machines[0].Node, Machines[0].Endpoint, NodeRole.Worker) : null);
        Await(machine.Started);
        RunFor(25);
    }

    public static SandboxWorld Create(int managers = 1)
    {
        var world = new SandboxWorld(seed: 1, keepsLogs: true, managers);
        world.StartAll();
        return world;
    }

    public static TimeSpan Seconds(double seconds) => TimeSpan.FromSeconds(seconds);

    public static byte[] RandomBytes(int length)
    {
        byte[] bytes = new byte[length];
        new SeededRandom((ulong)length).NextBytes(bytes);
        return bytes;
    }

    /// <summary>Adds a program to the image, and returns its name.</summary>
    public string Install(Func<FakeProcess, Task<int>> program)
    {
        _programs.Add(program);
        return $"{_programs.Count - 1}";
    }

    public ContainerRunBuilder Script(Action<FakeProcess> program) =>
        BoxRun.Command(
            Install(process =>
            {
                program(process);
                return Task.FromResult(0);
            })
        );

    /// <summary>Starts application code on a host, by default the first manager. It dies with that host's process.</summary>
    public Task<T> Begin<T>(Func<SwarmClient, Task<T>> call, SandboxMachine? host = null)
    {
        SandboxMachine caller = host ?? Machines[0];
        return caller.Host.Create("caller").RunAsync(() => call(caller.Node.Client));
    }

    /// <summary>Like <see cref="Begin"/>, but returns only after a program has started and its first output has arrived.</summary>
    public Task<T> Launch<T>(Func<SwarmClient, Task<T>> call, SandboxMachine? host = null)
    {
        int before = Started.Count;
        Task<T> pending = Begin(call, host);
        Until(() => Started.Count > before || pending.IsCompleted);
        if (pending.IsCompleted)
        {
            Assert.Fail($"The call returned early: {Await(pending)}");
        }

        RunFor(1);
        return pending;
    }

    public T Call<T>(Func<SwarmClient, Task<T>> call, SandboxMachine? host = null) => Await(Begin(call, host));

    public void Call(Func<Task> call) => Await(Machines[0].Host.Create("caller").RunAsync(call));

    public RunResult Run(RunBuilder run, string? id = null, SandboxMachine? host = null) =>
        Call(c => c.RunAsync(run, new RunOptions { Id = id }), host);

    public Sandbox Open(SandboxBuilder sandbox, string id = "alice", SandboxMachine? host = null) =>
        Call(c => c.Sandboxes.GetOrCreateAsync(id, sandbox), host);

    public Sandbox? Find(string id = "alice") => Call(c => c.Sandboxes.FindAsync(id));

    public List<Sandbox> List(SandboxListOptions? options = null) =>
        Call(async c =>
        {
            var found = new List<Sandbox>();
            await foreach (Sandbox sandbox in c.Sandboxes.ListAsync(options))
            {
                found.Add(sandbox);
            }

            return found;
        });

    /// <summary>Changes the worker's availability, and gives its tasks time to stop.</summary>
    public void SetAvailability(NodeSpec.Types.Availability availability)
    {
        Call(c => c.Nodes.UpdateAsync(Worker.Node.NodeId, spec => spec.Availability = availability));
        RunFor(5);
    }

    public void Crash(SandboxMachine machine) => Kill(machine, silently: false, cutsPower: false);

    public void CutPower(SandboxMachine machine)
    {
        Kill(machine, silently: true);
        machine.Engine.CutPower();
    }

    public void Stop(SandboxMachine machine, bool gracefully)
    {
        if (gracefully)
        {
            Await(BeginStop(machine));
        }

        Crash(machine);
    }

    /// <summary>Polls once per simulated second until there is no problem.</summary>
    public void Settle(Func<string?> findProblem, double seconds)
    {
        DateTimeOffset limit = Loop.Now + Seconds(seconds);
        while (findProblem() is { Length: > 0 } problem)
        {
            Require(Loop.Now < limit, $"after {seconds} s: {problem}");
            RunFor(1);
        }
    }

    public void AssertCleansUp(double seconds = 30) => Settle(() => string.Join(", ", FindLeftovers()), seconds);

    protected override void Configure(ISwarmBuilder node, SandboxMachine machine)
    {
        base.Configure(node, machine);
        AddContainers(node, machine);
    }

    protected void StartAll()
    {
        SandboxMachine first = Machines[0];
        foreach (SandboxMachine machine in Machines)
        {
            NodeRole role = machine == Worker ? NodeRole.Worker : NodeRole.Manager;
            Start(machine, machine == first ? null : Join(first.Node, first.Endpoint, role));
            Await(machine.Started);
        }

        RunFor(2);
    }

    protected void AddContainers(ISwarmBuilder node, SandboxMachine machine)
    {
        node.Services.AddSingleton(machine.Engine);
        node.Services.AddSingleton(new ManagerConsensusOptions { TickInterval = Seconds(0.5) });
        node.UseFakeImage("box", process =>
        {
            Note($"{machine.Name} starts [{string.Join(' ', process.Command)}] in task {process.Container.Definition.Id}");
            Started.Add(process);
            return RunProgramAsync(process);
        });
    }

    private IEnumerable<string> FindLeftovers() =>
        FindLeader() is null
            ? ["there is no leader"]
            :
            [
                .. State.All<ClusterTask>().Select(static t => $"task {t.Id} is {t.Status.State}, and should be {t.DesiredState}"),
                .. State
                    .ResourcesByKind(SandboxRecords.Kind)
                    .Select(SandboxRecords.Read)
                    .Where(static r => !r.IsTombstone)
                    .Select(static r => $"record {r}"),
                .. State.ResourcesByKind(SandboxRecords.PoolKind).Select(static pool => pool.Id),
                .. State.ResourcesByKind(VolumeLockRecords.Kind).Select(static locks => locks.Id),
                .. SnapshotRecords.ReadAll(State).Where(s => !IsKeptWithVolume(s)).Select(static s => $"snapshot {s.Info}"),
                .. Machines
                    .Where(m => m.Layers.UsedBytes > 0 && !SnapshotRecords.ReadAll(State).Any())
                    .Select(static m => $"{m.Name} has the layers {string.Join(' ', m.Layers.List().Keys)}"),
                .. Machines.SelectMany(static m => m.Engine.Containers.Select(c => $"{m.Name} has container {c.Definition.Id}")),
                .. Machines.SelectMany(static m => m.Directory.Tasks.Tasks.Select(t => $"{m.Name} stores task {t.Task.Id}")),
                .. Machines.Where(static m => m.Spool.UsedBytes > 0).Select(static m => $"{m.Name} has {m.Spool.UsedBytes} spooled bytes"),
            ];

    private static bool IsKeptWithVolume(Api.Ext.SnapshotRecord snapshot) => snapshot.Info is { IsAutomatic: true, Volume.Length: > 0 };

    private async Task<int> RunProgramAsync(FakeProcess process)
    {
        switch (process.Command)
        {
            case []:
                process.Listen(EchoPort, static connection => connection.CopyToAsync(connection));
                process.Write("ready\n");
                return await process.RunUntilKilledAsync();
            case ["cat"]:
                process.Write(process.Input.Span);
                return 0;
            case ["cat", string path]:
                process.Write(process.Files[path]);
                return 0;
            case ["sleep", string seconds]:
                process.Write("before");
                await Task.Delay(Seconds(int.Parse(seconds, CultureInfo.InvariantCulture)), process.Time, process.Stopping);
                process.Write(" after");
                return 3;
            default:
                return await _programs[int.Parse(process.Command[0], CultureInfo.InvariantCulture)](process);
        }
    }
}

internal sealed class SandboxMachine(string name, int number, FakeContainerEngine engine) : SimulatedMachine(name, number)
{
    public FakeContainerEngine Engine => engine;

    public InMemoryTaskBlobStore Spool => (InMemoryTaskBlobStore)Directory.Tasks.Blobs;

    public Agent.Layers.InMemoryLayerDisk Layers => Directory.Tasks.Layers;

    public DateTimeOffset KilledAt { get; set; }

    /// <summary>Gets or sets when the node was last unable to enforce a timeout.</summary>
    public DateTimeOffset StalledAt { get; set; }

    /// <summary>Gets or sets when the node was last unable to reach a leader.</summary>
    public DateTimeOffset DisconnectedAt { get; set; }

    /// <summary>Gets or sets when the leader last had every reason to consider the node up.</summary>
    public DateTimeOffset ConnectedAt { get; set; }

    /// <summary>Gets or sets when there was last a reason to report the node's tasks as lost.</summary>
    public DateTimeOffset LostAt { get; set; }
}
