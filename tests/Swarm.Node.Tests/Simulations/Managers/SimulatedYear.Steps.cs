// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using NuGet.Versioning;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Raft.Storage;
using Swarm.Testing;

namespace Swarm.Hosting.Tests.Lifecycle;

/// <summary>Faults and operator requests. Each step returns true if it had an effect.</summary>
internal sealed partial class SimulatedYear
{
    private const string Web = "web";
    private const string Scaled = "scaled";
    private const string Job = "nightly";
    private const string Declared = "declared";
    private const int JobHour = 3;
    private const int QueuePerTask = 10;
    private const int MaxConfigs = 10;
    private const int NoSpace = 28;

    // Most faults last long enough for a node to be marked DOWN.
    private static readonly TimeSpan MaxFaultTime = TimeSpan.FromSeconds(60);

    // A node's tasks become ORPHANED after it has been DOWN for a day. The timer can fire up to an hour late.
    private static readonly TimeSpan OrphanTime = TimeSpan.FromHours(26);

    private readonly List<(SimulatedNode Node, DateTimeOffset Until)> _away = [];
    private int _queue = QueuePerTask;
    private int _version = 1;
    private int _names;

    public IEnumerable<string> StepNames => Steps.Select(static step => step.Name);

    private (string Name, int Weight, Func<bool> Run)[] Steps =>
        [
            ("deployments", 16, Deploy),
            ("rollbacks", 4, RollBack),
            ("failed deployments", 4, FailDeployment),
            ("replaced services", 4, ReplaceService),
            ("scalings by hand", 10, Scale),
            ("automatic scalings", 10, ChangeLoad),
            ("failed workers", 12, () => Crash(Some(NodeRole.Worker, 5))),
            ("failed managers", 8, () => Crash(Some(NodeRole.Manager, 2))),
            ("power failures of all nodes", 1, () => Crash([.. Running])),
            ("partitions", 10, Partition),
            ("full disks", 5, FillDisks),
            ("upgrades", 2, Upgrade),
            ("long failures of workers", 2, () => TurnOffForDays(NodeRole.Worker)),
            ("long failures of managers", 1, () => TurnOffForDays(NodeRole.Manager)),
            ("new roots", 2, RotateRoot),
        ];

    private static ServiceSpec CreateSpec(string name, ulong? replicas, Action<ServiceSpec>? configure = null) =>
        TestWorkload.Service(name, replicas, spec =>
        {
            UpdateConfig Updates(UpdateConfig.Types.FailureAction action) =>
                new()
                {
                    Parallelism = 10,
                    FailureAction = action,
                    Monitor = Duration.FromTimeSpan(TimeSpan.FromSeconds(5)),
                };

            spec.Update = Updates(name == Web ? UpdateConfig.Types.FailureAction.Rollback : UpdateConfig.Types.FailureAction.Continue);
            spec.Rollback = Updates(UpdateConfig.Types.FailureAction.Continue);
            configure?.Invoke(spec);
        });

    private void CreateServices()
    {
        Create(CreateSpec(Web, 10));
        Create(CreateSpec("global", null));
        Create(CreateSpec(Scaled, 1, static spec =>
            {
                spec.Annotations.Labels[ScalingSettings.ReplicasLabel] = "1..8";
                spec.Annotations.Labels[ScalingSettings.OnLabel] = $"metric=queue:{QueuePerTask}";
                spec.Annotations.Labels[ScalingSettings.WindowLabel] = "30s";
            }));
        Create(TestWorkload.Service(Job, null, static spec =>
            {
                spec.ReplicatedJob = new ReplicatedJob { MaxConcurrent = 1, TotalCompletions = 1 };
                BatchJobSchedule.Write(spec.Annotations, $"0 {JobHour} * * *");
            }));
    }

    private Service GetService(string name) => State.GetByName<Service>(name)!;

    private void Create(ServiceSpec spec) =>
        _cluster.Operator.Write(client => client.Services.CreateAsync(spec), SwarmErrorCode.AlreadyExists);

    private void Update(string name, Action<ServiceSpec> change)
    {
        string id = GetService(name).Id;
        _cluster.Operator.Write(client => client.Services.EditAsync(id, change), SwarmErrorCode.AlreadyExists);
    }

    private void UpdateCluster(Action<ClusterSpec> change)
    {
        string id = Settings.Id;
        _cluster.Operator.Write(client => client.Clusters.UpdateAsync(id, change), SwarmErrorCode.AlreadyExists);
    }

    private SimulatedNode[] Some(NodeRole role, int max) =>
        [.. Enumerable.Range(0, 1 + _random.Next(max)).Select(_ => Pick(Running.Where(n => n.Role == role))).Distinct()];

    private ulong StartDeployment()
    {
        ulong version = (ulong)++_names;
        Update(Web, spec => spec.Task.ForceUpdate = version);
        return version;
    }

    private void RequireVersion(ulong version)
    {
        Converge();
        Service web = GetService(Web);
        Require(
            web.Spec.Task.ForceUpdate == version
                && _workload
                    .Running.Where(t => t.ServiceId == web.Id)
                    .All(t => State.Get<ClusterTask>(t.TaskId)!.Spec.ForceUpdate == version),
            $"not all tasks of {Web} have version {version}: {web.UpdateStatus}"
        );
    }

    private bool Deploy()
    {
        RequireVersion(StartDeployment());
        return true;
    }

    private bool RollBack()
    {
        Service web = GetService(Web);
        RequireVersion(StartDeployment());
        _cluster.Operator.Write(client => client.Services.RollBackAsync(web.Id), SwarmErrorCode.FailedPrecondition);
        RequireVersion(web.Spec.Task.ForceUpdate);
        return true;
    }

    private bool FailDeployment()
    {
        Service web = GetService(Web);
        ulong version = StartDeployment();
        WaitUntil(() =>
            _workload.Running.Any(t =>
                t.ServiceId == web.Id && State.Get<ClusterTask>(t.TaskId)?.Spec.ForceUpdate == version && _workload.Fail(t.TaskId)
            )
                ? null
                : "no new task is running"
        );
        RequireVersion(web.Spec.Task.ForceUpdate);
        return true;
    }

    private bool ReplaceService()
    {
        foreach (Service old in State.ByNamePrefix<Service>("temporary-"))
        {
            _cluster.Operator.Write(client => client.Services.RemoveAsync(old.Id), SwarmErrorCode.NotFound);
        }

        Create(CreateSpec($"temporary-{++_names}", 5));
        return true;
    }

    private bool Scale()
    {
        ulong replicas = 1 + ((GetService(Web).Spec.Replicated.Replicas + (ulong)_random.Next(29)) % 30);
        Update(Web, spec => spec.Replicated.Replicas = replicas);
        return true;
    }

    private bool ChangeLoad()
    {
        int replicas = 1 + (((_queue / QueuePerTask) + _random.Next(7)) % 8);
        _queue = replicas * QueuePerTask;
        WaitUntil(() =>
            GetService(Scaled).Spec.Replicated.Replicas == (ulong)replicas ? null : $"{Scaled} does not have {replicas} replicas"
        );
        return true;
    }

    private bool RotateRoot()
    {
        Cluster before = Settings;
        UpdateCluster(spec => spec.CaConfig.ForceRotate = before.Spec.CaConfig.ForceRotate + 1);
        Converge();
        WaitUntil(() =>
            !Settings.RootCa.CaCert.Equals(before.RootCa.CaCert)
            && Running.All(n => n.Node.Credentials.Current!.RootPem.Equals(Settings.RootCa.CaCert))
                ? null
                : "not all nodes have the new root"
        );
        return true;
    }

    // The operator keeps writing, so that every fault hits work in progress.
    private void WorkDuringFault(Action startFault)
    {
        foreach (Config old in State.All<Config>().OrderByDescending(static c => c.Meta.Version.Index).Skip(MaxConfigs))
        {
            _cluster.Operator.Written.Remove(old.Spec.Annotations.Name);
            _cluster.Operator.Write(client => client.Configs.RemoveAsync(old.Id), SwarmErrorCode.NotFound);
        }

        _ = _random.Next(2) == 0 ? StartDeployment() > 0 : Scale();
        RunFor(_random.NextTimeSpan(TimeSpan.Zero, IdleTime));
        startFault();
        _cluster.Write($"config-{++_names}");
        RunFor(_random.NextTimeSpan(CheckInterval, MaxFaultTime));
    }

    private bool Crash(SimulatedNode[] nodes)
    {
        WorkDuringFault(() => Array.ForEach(nodes, node => _cluster.Kill(node, silently: _random.Next(2) != 0)));
        Array.ForEach(nodes, node => _cluster.Start(node));
        return true;
    }

    private bool Partition()
    {
        SimulatedNode[] side = [.. Some(NodeRole.Manager, 1), .. Some(NodeRole.Worker, _cluster.Machines.Count / 2)];
        long lost = _cluster.Network.Lost;
        _cluster.Note($"partition of {string.Join(", ", side.Select(static n => n.Name))}");
        WorkDuringFault(() =>
            Array.ForEach(side, node =>
                _cluster.Machines.Except(side).ToList().ForEach(other => _cluster.Network.Cut(node.Name, other.Name))
            )
        );
        _cluster.Network.Heal();
        return _cluster.Network.Lost > lost;
    }

    private bool FillDisks()
    {
        SimulatedNode[] nodes = Some(NodeRole.Manager, Managers);
        int failed = 0;
        int Fail(DiskOperation operation, string path, long offset) =>
            operation is DiskOperation.Write or DiskOperation.Flush && ++failed > 0 ? NoSpace : 0;

        _cluster.Note($"full disks on {string.Join(", ", nodes.Select(static n => n.Name))}");
        WorkDuringFault(() => Array.ForEach(nodes, node => node.Directory.Disk.Fault = Fail));
        Array.ForEach(nodes, static node => node.Directory.Disk.Fault = null);
        return failed > 0;
    }

    // The application declares a service whose tasks need a node with the same version.
    private bool Upgrade()
    {
        Require(NuGetVersion.TryParse($"{++_version}.0.0", out NuGetVersion? version), "the version is not valid");
        var declaration = new ServiceDeclaration(CreateSpec(Declared, 5), version!);
        SimulatedNode[] nodes = [.. Running];
        foreach (SimulatedNode node in _cluster.Machines)
        {
            node.Labels[declaration.EngineLabel] = declaration.Version;
        }

        foreach (SimulatedNode node in nodes)
        {
            Task stopped = node.Node.StopAsync();
            for (DateTimeOffset end = Now + ConvergeTimeout; !stopped.IsCompleted; RunFor(IdleTime))
            {
                Require(Now < end, $"{node.Name} did not stop");
            }

            stopped.GetAwaiter().GetResult();
            _cluster.Restart(node, isNoticed: true);
            WaitUntil(() => SimulatedManagersCheck.FindProblem(_cluster.Machines));
            if (node == nodes[0] && State.GetByName<Service>(Declared) is null)
            {
                Create(declaration.Spec);
            }
            else if (node == nodes[0])
            {
                Update(Declared, spec => declaration.ApplyTo(spec));
            }
        }

        Converge();
        Require(
            declaration.GetStatus(GetService(Declared).Spec) == DeclarationStatus.Current,
            $"{Declared} does not have version {version}"
        );
        return true;
    }

    // The node returns after its certificate has expired. Other steps run in the meantime.
    private bool TurnOffForDays(NodeRole role)
    {
        if (_away.Count(away => away.Node.Role == role) >= (role == NodeRole.Manager ? 1 : 2))
        {
            return false;
        }

        SimulatedNode node = Some(role, 1)[0];
        _away.Add((node, node.Node.Credentials.Current!.NotAfter + OrphanTime));
        _cluster.Kill(node, silently: true);
        return true;
    }

    private void ReturnNodes()
    {
        foreach ((SimulatedNode node, DateTimeOffset until) in _away.Where(away => away.Until <= Now).ToList())
        {
            _away.Remove((node, until));
            Execute("returns with an expired certificate", () =>
            {
                Require(
                    State.TasksByNode(node.Id).All(static t => t.ObservedState().IsTerminal()),
                    $"the tasks of {node.Name} are not ORPHANED"
                );
                _cluster.Start(node);
                return true;
            });
        }
    }
}
