// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.Metrics;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Adds runs, sandboxes and warm pools, using only the public feature API. Idle while unused.</summary>
internal sealed class SandboxFeature : ManagerFeature
{
    private const string Prefix = "/swarm.ext.v1.Sandboxes/";
    private const AllowedCallers Readers = AllowedCallers.Client | AllowedCallers.ReadOnlyClient;

    // SandboxClientFilter confines these callers to their own sandboxes, and rejects any request type that it doesn't know.
    private const AllowedCallers Owners = AllowedCallers.SandboxClient;

    public override string Name => "sandboxes";

    public override IReadOnlyList<string> ResourceKinds => [SandboxRecords.Kind, SandboxRecords.PoolKind];

    public override IReadOnlyList<string> BackupKinds => [SandboxRecords.PoolKind];

    public override IReadOnlyDictionary<string, AllowedCallers> Roles =>
        new Dictionary<string, AllowedCallers>
        {
            [Prefix + "CreateSandbox"] = AllowedCallers.Client | Owners,
            [Prefix + "GetSandbox"] = Readers | Owners,
            [Prefix + "ListSandboxes"] = Readers | Owners,
            [Prefix + "RenewSandbox"] = AllowedCallers.Client | Owners,
            [Prefix + "CancelRun"] = AllowedCallers.Client,
            [Prefix + "RemoveSandbox"] = AllowedCallers.Client | Owners,
            [Prefix + "SuspendSandbox"] = AllowedCallers.Client | Owners,
            [Prefix + "SetAllowedDomains"] = AllowedCallers.Client,
            [Prefix + "SetPool"] = AllowedCallers.Client,
            [Prefix + "ListPools"] = Readers,
            [Prefix + "RemovePool"] = AllowedCallers.Client,
        };

    public override IReadOnlyList<string> IdempotentMethods =>
        [Prefix + "CreateSandbox", Prefix + "RenewSandbox", Prefix + "SuspendSandbox"];

    public override IReadOnlyList<Func<FeatureContext, IController>> Controllers => [_ => new SandboxController(MaxRecords)];

    // Copying would slow down every change in the cluster, even without sandboxes.
    public override bool CopiesObjects => false;

    /// <summary>
    /// Gets the maximum combined number of runs, sandboxes and pool instances. The same limit applies separately to tombstones.
    /// </summary>
    public int MaxRecords { get; init; } = 50_000;

    public override void Configure(FeatureContext context) => context.AddService(Sandboxes.BindService(new SandboxService(context)));

    public override IEnumerable<ClusterGauge> CreateGauges() =>
        [
            new("swarm.cluster.sandboxes", "{sandbox}", "Runs and sandboxes by state", CountByState),
            new("swarm.cluster.sandboxes.pool.ready", "{sandbox}", "Unclaimed instances that are ready, for each warm pool", CountReady),
            new("swarm.cluster.sandboxes.pool.size", "{sandbox}", "Configured size of each warm pool", GetSizes),
        ];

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
