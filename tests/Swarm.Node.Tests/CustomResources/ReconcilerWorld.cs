// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Client;
using Swarm.Core;
using Swarm.Manager;
using Swarm.Runtime;
using Swarm.Store;
using Swarm.Testing;

namespace Swarm.Hosting.Tests.Reconcilers;

/// <summary>Managers whose widget reconciler records each call and then runs <see cref="OnCall"/>.</summary>
internal sealed class ReconcilerWorld(ulong seed = 1) : SimulatedWorld<SimulatedMachine>(seed, keepsLogs: true)
{
    public static ResourceKind<WidgetSpec, WidgetStatus> Widgets { get; } = new("widget");

    public Action<ISwarmBuilder> Application { get; set; } = AddWidgets;

    public Func<WidgetCall, Task> OnCall { get; set; } = static _ => Task.CompletedTask;

    public List<WidgetCall> Calls { get; } = [];

    public SimulatedMachine Leader => FindLeader() ?? Machines.First(static m => !m.IsOff);

    public StoreView State => Leader.Node.Manager?.Writer.Committed ?? StoreView.Empty;

    public string Health => $"{Leader.Health.Status}: {Leader.Health.Description}";

    public static void AddWidgets(ISwarmBuilder node) =>
        node.AddReconciler<WidgetReconciler, WidgetSpec, WidgetStatus>(Widgets, static options =>
        {
            options.Timeout = TimeSpan.FromSeconds(10);
            options.ResyncInterval = TimeSpan.FromSeconds(30);
        });

    public ReconcilerWorld Start(int managers = 1)
    {
        for (int number = 1; number <= managers; number++)
        {
            var host = new SimulatedMachine($"host-{number}", number);
            Start(host, number == 1 ? null : Join(Leader.Node, Leader.Endpoint, NodeRole.Manager));
            Machines.Add(host);
            Await(host.Started);
        }

        RunFor(2);
        return this;
    }

    public void Redeploy(Action<ISwarmBuilder> application)
    {
        Application = application;
        Machines.ForEach(machine => Kill(machine));
        PowerOnAll();
        Machines.ForEach(machine => Await(machine.Started));
    }

    public T Call<T>(Func<SwarmClient, Task<T>> call) => Await(Leader.Host.Create("caller").RunAsync(() => call(Leader.Node.Client)));

    public void Call(Func<SwarmClient, Task> call) => Await(Leader.Host.Create("caller").RunAsync(() => call(Leader.Node.Client)));

    public CustomResource<WidgetSpec, WidgetStatus> Create(string name) =>
        Call(c => c.Resources.CreateAsync(Widgets, name, new WidgetSpec(1)));

    public CustomResource<WidgetSpec, WidgetStatus> Update(CustomResource<WidgetSpec, WidgetStatus> widget, int size) =>
        Call(c => c.Resources.UpdateAsync(Widgets, widget, new WidgetSpec(size)));

    public void Remove(string name, bool force = false) => Call(c => c.Resources.RemoveAsync(Widgets, name, force));

    public CustomResource<WidgetSpec, WidgetStatus>? Find(string name) => Find(Widgets, name);

    public CustomResource<TSpec, TStatus>? Find<TSpec, TStatus>(ResourceKind<TSpec, TStatus> kind, string name)
        where TSpec : class
        where TStatus : class =>
        State.GetByName<Api.Objects.Resource>(CustomResourceData.GetStoredName(kind.Name, name)) is { } stored ? kind.Read(stored) : null;

    public double UntilReconciled(string name) =>
        Until(() => Find(name) is { Error: null } found && found.ObservedGeneration == found.Generation);

    /// <summary>Gets the whole seconds between the starts of consecutive calls for a widget.</summary>
    public int[] Gaps(string name)
    {
        DateTimeOffset[] starts = [.. Calls.Where(c => c.Widget.Name == name).Select(static c => c.Started)];
        return [.. starts.Zip(starts.Skip(1), static (a, b) => (int)Math.Round((b - a).TotalSeconds))];
    }

    protected override void Configure(ISwarmBuilder node, SimulatedMachine machine)
    {
        base.Configure(node, machine);
        node.Services.AddSingleton(this);
        Application(node);
    }
}

internal sealed record WidgetSpec(int Size);

internal sealed record WidgetStatus(int Size, string Note);

internal sealed record WidgetCall(CustomResource<WidgetSpec, WidgetStatus> Widget, SimulatedHost Host, CancellationToken Stop)
{
    public DateTimeOffset Started { get; } = Host.Loop.Now;

    public TimeSpan? RequeueAfter { get; set; }

    public string Note { get; set; } = "";

    public bool IsScopeDisposed { get; set; }

    public bool IsRunning => !IsScopeDisposed && !Host.Crashed;

    public Task WorkAsync(double seconds) => Task.Delay(TimeSpan.FromSeconds(seconds), Host.Time, Stop);

    public Task HangAsync(double seconds) => Task.Delay(TimeSpan.FromSeconds(seconds), Host.Time, CancellationToken.None);
}

internal sealed class WidgetReconciler(ReconcilerWorld world, SimulatedMachine machine) : IReconciler<WidgetSpec, WidgetStatus>, IDisposable
{
    private WidgetCall? _call;

    public async Task<ReconcileResult<WidgetStatus>> ReconcileAsync(
        CustomResource<WidgetSpec, WidgetStatus> resource,
        CancellationToken cancellationToken
    )
    {
        await RunAsync(resource, cancellationToken);
        return new(new WidgetStatus(resource.Spec.Size, _call!.Note)) { RequeueAfter = _call.RequeueAfter };
    }

    public Task FinalizeAsync(CustomResource<WidgetSpec, WidgetStatus> resource, CancellationToken cancellationToken) =>
        RunAsync(resource, cancellationToken);

    public void Dispose() => _call?.IsScopeDisposed = true;

    private Task RunAsync(CustomResource<WidgetSpec, WidgetStatus> resource, CancellationToken cancellationToken)
    {
        _call = new WidgetCall(resource, machine.Host, cancellationToken);
        world.Calls.Add(_call);
        return world.OnCall(_call);
    }
}
