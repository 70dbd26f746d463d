// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.Metrics;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Adds runs, sandboxes and warm pools, using only the public feature API. Idle while unused.</summary>
internal sealed class SandboxFeature : ManagerFeature
{
    public override string Name => "sandboxes";

    /// <summary>
    /// Gets the maximum combined number of runs, sandboxes and pool instances. The same limit applies separately to tombstones without a job.
    /// </summary>
    public int MaxRecords { get; init; } = 50_000;

    public override void Configure(FeatureBuilder builder)
    {
        builder.AddKind(SandboxRecords.Kind, isBackedUp: false);
        builder.AddKind(SandboxRecords.PoolKind);
        builder.AddController(context =>
        {
            var own = MemoryBudget.Of(context.Mailboxes);
            return new SandboxController(MaxRecords, new UsedRunIds(MaxRecords, state => TaskCapacity.GetLimit(own, state) / 4));
        });
        builder.OnStarting = static context => context.AddService(Sandboxes.BindService(new SandboxService(context)));
        foreach ((string method, MethodPolicy policy) in MethodPolicy.Sandboxes)
        {
            builder.AddMethod(method, policy);
        }

        // Copying would slow down every change in the cluster, even without sandboxes.
        builder.CopiesObjects = false;

        builder.AddGauge(new("swarm.cluster.sandboxes", "{sandbox}", "Runs and sandboxes by state", CountByState));
        builder.AddGauge(
            new("swarm.cluster.sandboxes.pool.ready", "{sandbox}", "Unclaimed instances that are ready, for each warm pool", CountReady)
        );
        builder.AddGauge(new("swarm.cluster.sandboxes.pool.size", "{sandbox}", "Configured size of each warm pool", GetSizes));
    }

    private static IEnumerable<Measurement<long>> CountByState(IStoreReader state) =>
        ReadAll(state)
            .Where(static r => r.Info.Id.Length > 0)
            .CountBy(static r => (Kind: r.Info.IsRun ? "run" : "sandbox", State: r.Info.State.ToString().ToLowerInvariant()))
            .Select(static c => new Measurement<long>(c.Value, Tag("kind", c.Key.Kind), Tag("state", c.Key.State)));

    private static IEnumerable<Measurement<long>> CountReady(IStoreReader state)
    {
        Dictionary<string, int> ready = ReadAll(state)
            .Where(r => SandboxRecords.IsUnclaimed(r) && WarmPool.GetReadiness(r.Info.TaskId, state) == WarmPool.Readiness.Ready)
            .CountBy(static r => r.SpecHash)
            .ToDictionary();
        return SandboxRecords
            .ReadPools(state)
            .Select(pool => new Measurement<long>(ready.GetValueOrDefault(pool.SpecHash), Tag("pool", pool.Settings.Name)));
    }

    private static IEnumerable<Measurement<long>> GetSizes(IStoreReader state) =>
        SandboxRecords.ReadPools(state).Select(static pool => new Measurement<long>(pool.Settings.Size, Tag("pool", pool.Settings.Name)));

    private static IEnumerable<SandboxRecord> ReadAll(IStoreReader state) =>
        state.ResourcesByKind(SandboxRecords.Kind).Select(SandboxRecords.Read);

    private static KeyValuePair<string, object?> Tag(string name, string value) => new(name, value);
}
