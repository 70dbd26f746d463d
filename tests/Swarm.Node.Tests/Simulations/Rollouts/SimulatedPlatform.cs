// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Swarm.Manager;
using Swarm.Raft;
using Swarm.Runtime;

namespace Swarm.Hosting.Tests.Rollouts;

/// <summary>
/// A model of a Kubernetes Deployment or StatefulSet with a headless service. It creates and deletes pods, knows only their readiness, and
/// gives them only a DNS name.
/// </summary>
internal sealed class SimulatedPlatform(ulong seed, bool keepsLogs) : SimulatedWorld<SimulatedPod>(seed, keepsLogs, passesObjects: true)
{
    // With a small pool, new pods can reuse the addresses of old ones.
    private const int Addresses = 24;

    private readonly Dictionary<string, MachineDirectory> _volumes = [];
    private readonly HashSet<string> _formerAddresses = [];
    private (DateTimeOffset Until, IPAddress[] Addresses) _dns;
    private int _created;

    public List<SimulatedPod> Pods => Machines;

    /// <summary>Gets or sets whether the pods belong to a StatefulSet.</summary>
    public bool HasVolumes { get; set; }

    /// <summary>Gets or sets whether a StatefulSet pod starts only after its predecessors are ready.</summary>
    public bool IsOrdered { get; set; }

    /// <summary>Gets the StatefulSet pods that cannot be scheduled. DNS does not list them.</summary>
    public HashSet<string> Pending { get; } = [];

    public string[] BootstrapHosts { get; set; } = [];

    public int Replicas { get; set; } = 3;

    public PodTemplate Template { get; set; } = new(Revision: 1, Version: 1);

    /// <summary>Gets or sets the number of extra pods during a Deployment rollout, as a fraction of the replicas.</summary>
    public double MaxSurge { get; set; } = 0.25;

    public int MinPeers { get; set; } = NodeClusterOptions.DefaultMinPeers;

    public TimeSpan DnsCacheTime { get; set; }

    public TimeSpan TickInterval { get; set; } = new ManagerConsensusOptions().TickInterval;

    public Action<ISwarmBuilder, SimulatedPod> Application { get; set; } = static (_, _) => { };

    /// <summary>Gets or sets the grace period between the signal and the kill.</summary>
    public TimeSpan Grace { get; set; } = TimeSpan.FromSeconds(30);

    public TimeSpan ShutdownTimeout { get; set; } = new HostOptions().ShutdownTimeout;

    /// <summary>Gets the number of processes that took longer than <see cref="Grace"/> to stop.</summary>
    public int Overdue { get; private set; }

    /// <summary>Gets the pods that the platform has not deleted.</summary>
    public IEnumerable<SimulatedPod> Active => Pods.Where(static pod => !pod.IsDeleted);

    public bool IsRolledOut =>
        Pods.Count == Replicas && Pods.TrueForAll(pod => pod is { IsReady: true, IsDeleted: false } && pod.Template == Template);

    public IPAddress[] Resolve()
    {
        if (Loop.Now >= _dns.Until)
        {
            _dns = (Loop.Now + DnsCacheTime, [.. Pods.Select(static pod => pod.Address)]);
        }

        return _dns.Addresses;
    }

    /// <summary>Runs one iteration of the kubelet and the controller.</summary>
    public void Reconcile()
    {
        foreach (SimulatedPod pod in Pods.ToArray())
        {
            Supervise(pod);
        }

        if (HasVolumes)
        {
            ReconcileStatefulSet();
        }
        else
        {
            ReconcileDeployment();
        }
    }

    /// <summary>Sends SIGTERM.</summary>
    public void Delete(SimulatedPod pod)
    {
        if (pod.IsDeleted)
        {
            return;
        }

        Note($"{pod.Name} is deleted");
        pod.KilledAt = Loop.Now + Grace;
        pod.IsReady = false;
        if (pod.Runs)
        {
            pod.Stopped = BeginStop(pod);
        }
    }

    /// <summary>Destroys a pod without a signal. Its address stops responding.</summary>
    public void Destroy(SimulatedPod pod, bool silently)
    {
        Note($"{pod.Name} is gone");
        Kill(pod, silently);
        Pods.Remove(pod);
        _formerAddresses.Add($"{pod.Address}");

        // A replacement StatefulSet pod gets the same name.
        Network.Reconnect(pod.Name);
    }

    /// <summary>Kills the process. It restarts in the same pod. Without a volume, it can lose its directory.</summary>
    public void Crash(SimulatedPod pod, bool keepsDirectory)
    {
        Note($"the program of {pod.Name} crashes");
        Kill(pod);
        pod.Directory = HasVolumes || keepsDirectory ? pod.Directory : MachineDirectory.Create();
        pod.StartsAt = Loop.Now + UpTo(3);
    }

    protected override void Configure(ISwarmBuilder node, SimulatedPod pod)
    {
        node.Services.Configure<SwarmNodeOptions>(options =>
        {
            options.Peers = ["shop"];
            options.Secret = pod.Template.Secret;
            options.Cluster.PreviousSecret = pod.Template.PreviousSecret;
            options.Cluster.MinPeers = MinPeers;
            options.Cluster.BootstrapHosts = BootstrapHosts;
            options.Storage.IsEphemeral = !HasVolumes;
        });
        node.Services.Configure<HostOptions>(host => host.ShutdownTimeout = ShutdownTimeout);
        bool sendsSnapshots = Random.Next(2) == 0;
        node.Services.AddSingleton(
            new ManagerConsensusOptions
            {
                TickInterval = TickInterval,
                Node = sendsSnapshots ? new RaftNodeOptions { SnapshotBytes = 32 * 1024, KeepBytes = 1024 } : new RaftNodeOptions(),
            }
        );
        Application(node, pod);
    }

    protected override void OnKilled(SimulatedPod pod) => pod.IsReady = false;

    protected override IPAddress[] Resolve(SimulatedPod pod, string name) => pod.IsIsolated ? [] : Resolve();

    protected override bool IsSilent(string address) =>
        _formerAddresses.Contains(address) || (char.IsAsciiDigit(address[0]) && FindMachine(address) is { IsIsolated: true });

    private TimeSpan UpTo(double seconds) => Random.NextTimeSpan(TimeSpan.Zero, TimeSpan.FromSeconds(seconds));

    private void Supervise(SimulatedPod pod)
    {
        if (pod.IsDeleted)
        {
            bool hasExited = !pod.Runs || pod.Stopped!.IsCompleted;
            if (hasExited || Loop.Now >= pod.KilledAt)
            {
                Overdue += hasExited ? 0 : 1;
                Assert.Null(pod.Stopped?.Exception);
                Destroy(pod, silently: false);
            }
        }
        else if (Loop.Now >= pod.StartsAt)
        {
            pod.StartsAt = null;
            pod.Probe = Task.FromResult("the program has just started");
            Start(pod);
        }
        else if (pod.Runs && pod.Probe.IsCompleted && !pod.IsReady)
        {
            pod.IsReady = pod.Probe.Result.Length == 0;
            if (pod.IsReady)
            {
                Note($"{pod.Name} is ready");
            }
            else
            {
                pod.Probe = pod.Host.Create("probe").RunAsync(() => ProbeAsync(pod));
            }
        }
    }

    private static async Task<string> ProbeAsync(SimulatedPod pod)
    {
        using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(1), pod.Host.Time);
        try
        {
            return await pod.Probes.FindReadinessProblemAsync(timeout.Token);
        }
        catch (OperationCanceledException)
        {
            return "the probe got no response";
        }
    }

    private void ReconcileDeployment()
    {
        int surge = Active.All(pod => pod.Template == Template) ? 0 : (int)Math.Ceiling(Replicas * MaxSurge);
        while (Active.Count(pod => pod.Template == Template) < Replicas && Active.Count() < Replicas + surge)
        {
            Create($"pod-{++_created}", MachineDirectory.Create());
        }

        // Kubernetes deletes unready pods first, and then the newest.
        int needed = Replicas - (Replicas / 4);
        foreach (SimulatedPod pod in Active.Reverse().OrderBy(static pod => pod.IsReady).ToArray())
        {
            bool isSurplus =
                pod.Template == Template
                    ? Active.Count(other => other.Template == Template) > Replicas
                    : !pod.IsReady || Active.Count(static other => other.IsReady) > needed;
            if (isSurplus)
            {
                Delete(pod);
            }
        }
    }

    private void ReconcileStatefulSet()
    {
        string[] names = [.. Enumerable.Range(0, Replicas).Select(static ordinal => $"pod-{ordinal}")];
        foreach (string name in names.Where(name => !Pending.Contains(name) && Pods.TrueForAll(pod => pod.Name != name)))
        {
            if (!IsOrdered || Pods.TrueForAll(static pod => pod.IsReady))
            {
                _volumes.TryAdd(name, MachineDirectory.Create());
                Create(name, _volumes[name]);
            }
        }

        // An operator must delete a pod whose version cannot start, because Kubernetes waits for it forever.
        foreach (
            SimulatedPod pod in Pods.Where(pod => !names.Contains(pod.Name) || (pod.Template.CrashesAtStart && pod.Template != Template))
        )
        {
            Delete(pod);
        }

        if (
            Pods.TrueForAll(static pod => pod.IsReady)
            && Pods.Where(pod => pod.Template != Template).MaxBy(static pod => pod.Name) is { } old
        )
        {
            Delete(old);
        }
    }

    private void Create(string name, MachineDirectory directory)
    {
        string[] free =
        [
            .. Enumerable.Range(1, Addresses + Pods.Count).Select(static i => $"10.0.0.{i}").Where(a => FindMachine(a) is null),
        ];
        string address = free[Random.Next(free.Length)];

        // If new pods reused every address in a cached response, it would list no cluster member. The Kubernetes guide documents this
        // limitation.
        if (Loop.Now < _dns.Until && address == $"{_dns.Addresses.FirstOrDefault()}")
        {
            address = free.First(other => other != address);
        }

        var pod = new SimulatedPod(name, IPAddress.Parse(address), Template)
        {
            Directory = directory,
            StartsAt = Template.CrashesAtStart ? null : Loop.Now + UpTo(3),
        };
        Note($"{name} is created at {address}: {Template}");
        Pods.Add(pod);
        _formerAddresses.Remove(address);
    }
}
