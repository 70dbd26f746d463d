// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.Metrics;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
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
        builder.AddKind(SandboxRecords.Kind);
        builder.AddKind(SandboxRecords.PoolKind);
        builder.AddKind(SnapshotRecords.Kind, isBackedUp: false);
        builder.ToBackup = WorkspaceBackups.ToBackup;
        Func<Resource, Resource, RestoreMerge> compare = builder.Merge;
        builder.Merge = (stored, restored) =>
            stored.Kind == SandboxRecords.Kind ? WorkspaceBackups.Merge(stored, restored) : compare(stored, restored);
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
        builder.AddGauge(new("swarm.cluster.workspaces", "{workspace}", "Suspended workspaces by protection", CountByProtection));
        builder.AddGauge(new("swarm.cluster.snapshots", "{snapshot}", "Snapshots by their number of reachable copies", CountByCopies));
        builder.AddGauge(new("swarm.cluster.snapshots.size", "By", "Disk space that snapshots occupy on each node", SumByNode));
    }

    private static IEnumerable<Measurement<long>> CountByProtection(IStoreReader state) =>
        ReadAll(state)
            .Where(static r => r.Info.State == SandboxInfo.Types.State.Suspended)
            .CountBy(r => WorkspaceProtection.Describe(r, state).Protection.Level)
            .Select(static c => new Measurement<long>(c.Value, Tag("protection", c.Key.ToString().ToLowerInvariant())));

    private static IEnumerable<Measurement<long>> CountByCopies(IStoreReader state) =>
        SnapshotRecords
            .ReadAll(state)
            .Where(static snapshot => !snapshot.IsImage)
            .CountBy(snapshot => SnapshotHolders.GetLive(snapshot, state).Length)
            .Select(static c => new Measurement<long>(c.Value, Tag("copies", $"{c.Key}")));

    private static IEnumerable<Measurement<long>> SumByNode(IStoreReader state) =>
        SnapshotRecords
            .ReadAll(state)
            .SelectMany(static s => s.Info.NodeIds.SelectMany(_ => SnapshotRecords.GetLayers(s), static (node, l) => (node, l.Id, l.Size)))
            .Distinct()
            .AggregateBy(static copy => copy.node, 0L, static (sum, copy) => sum + copy.Size)
            .Select(sum => new Measurement<long>(sum.Value, Tag("node", DataNodes.GetName(state, sum.Key))));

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
