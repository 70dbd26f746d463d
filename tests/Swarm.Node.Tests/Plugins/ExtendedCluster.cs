// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Store;
using Swarm.Testing;

namespace Swarm.Hosting.Tests;

/// <summary>A simulated cluster with buggy extensions. It starts with a single node.</summary>
internal sealed class ExtendedCluster
{
    public ExtendedCluster(SimulatedClusterOptions options)
    {
        options.Workers = 0;
        Cluster = new SimulatedCluster(options, new SimulatedLoggers(Log.Add));
        Cluster.Start();
    }

    public SimulatedCluster Cluster { get; }

    public List<string> Log { get; } = [];

    public StoreView State => Cluster.State;

    public SwarmNode Node => Cluster.Manager.Node!;

    public HealthCheckResult Health => SwarmNodeHealthCheck.Check(Node.Status, HealthStatus.Unhealthy);

    public void Create(string name, ulong? replicas = 1, Action<ServiceSpec>? configure = null) =>
        Cluster.Call(() => Cluster.Client.Services.CreateAsync(TestWorkload.Service(name, replicas, configure)));

    public void Remove(string name) => Cluster.Call(() => Cluster.Client.Services.RemoveAsync(name));

    public ClusterTask[] Tasks(string service) => [.. State.TasksByService(State.GetByName<Service>(service)!.Id)];

    public ClusterTask[] Running(string service) => [.. Tasks(service).Where(static t => t.Status.State == TaskState.Running)];

    public void RunFor(int seconds) => Cluster.Loop.RunFor(TimeSpan.FromSeconds(seconds));

    public void Until(Func<bool> condition)
    {
        for (int second = 0; second < 400 && !condition(); second++)
        {
            RunFor(1);
        }

        Assert.True(condition(), $"{Health.Description}\n{string.Join('\n', Log.TakeLast(10))}");
    }

    public void UntilHealthy() => Until(() => Health.Status == HealthStatus.Healthy);

    public void UntilDegraded(string extension)
    {
        Until(() => Health.Status == HealthStatus.Degraded);
        Assert.Contains(extension, Health.Description, StringComparison.Ordinal);
        Assert.NotEqual(0, CountLines(extension));
        Assert.True(Node.Status.IsReady);
    }

    public int CountLines(string words) => Log.Count(line => line.Contains(words, StringComparison.OrdinalIgnoreCase));
}

/// <summary>A controller that reports each call by name, and delegates its work.</summary>
internal sealed class DelegateController(Func<IControllerContext, bool> reconcile, Action<string>? onCall = null) : IController, IDisposable
{
    public string Name
    {
        get
        {
            onCall?.Invoke(nameof(Name));
            return "mine";
        }
    }

    public void Initialize(IControllerInitContext context) => onCall?.Invoke(nameof(Initialize));

    public void OnChanged(in StoreChange change, IStoreReader head) => onCall?.Invoke(nameof(OnChanged));

    public bool Reconcile(IControllerContext context)
    {
        onCall?.Invoke(nameof(Reconcile));
        return reconcile(context);
    }

    public void Dispose() => onCall?.Invoke(nameof(Dispose));
}
