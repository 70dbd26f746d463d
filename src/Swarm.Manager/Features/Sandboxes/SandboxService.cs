// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;
using Google.Protobuf.WellKnownTypes;
using Grpc.Core;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Serves <c>swarm.ext.v1.Sandboxes</c> on the leader. Thread-safe.</summary>
internal sealed partial class SandboxService(FeatureContext manager) : Sandboxes.SandboxesBase
{
    private const int MaxPools = 256;
    private const int PageBytes = 1 << 20;

    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(10);

    private readonly StartingRuns _starting = new(manager.Mailboxes.Time);

    public override async Task<SandboxInfo> CreateSandbox(CreateSandboxRequest request, ServerCallContext context)
    {
        SandboxSpecs.Validate(request);
        FeatureCaller caller = FeatureCaller.From(context);
        if (!request.IsRestored)
        {
            SandboxOwners.CheckId(request.Id, caller);
        }

        bool isKnown = request.Id.Length > 0 && manager.Committed.Get<Resource>(SandboxRecords.GetKey(request.Id)) is not null;
        StartingRuns.Start? start = isKnown ? null : _starting.Add(caller.NodeId, () => manager.Committed);
        string specHash = request.Spec is { } spec ? SandboxSpecs.Hash(spec) : "";
        SandboxReference? existing = null;
        SandboxReference? created = null;
        try
        {
            await manager.SubmitAsync("sandbox.create", GetOrCreate, context.CancellationToken);
        }
        finally
        {
            start?.TaskId = created?.TaskId ?? "";
        }

        // Without a write, nothing has confirmed that this manager's state is current.
        return Require(existing is null ? manager.Committed : await manager.ReadAsync(context.CancellationToken), (existing ?? created)!);

        void GetOrCreate(IStoreTransaction tx)
        {
            existing = Attach(tx, request, specHash);
            try
            {
                created = existing is null ? manager.WriteOnce(tx, context, () => Create(tx, request, specHash, caller)) : null;
            }
            catch (SwarmException e) when (e.Reason == FeatureContext.SessionExpiredReason)
            {
                // Safe to create again: the ID is unused, and any earlier run without an ID stays on hold because its caller never learned
                // of it.
                created = Create(tx, request, specHash, caller);
            }
        }
    }

    public override async Task<SandboxInfo> GetSandbox(GetSandboxRequest request, ServerCallContext context)
    {
        SandboxReference reference = request.Sandbox ?? new SandboxReference();
        SandboxInfo info = Require(await manager.ReadAsync(context.CancellationToken), reference);
        if (info.Version > request.AfterVersion)
        {
            return info;
        }

        CancellationToken changed = await manager.InspectAsync<SandboxController, CancellationToken>((c, head) => c.Watch(head, info));
        var woken = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using (var timeout = new CancellationTokenSource(MaxWait, manager.Mailboxes.Time))
        using (var any = CancellationTokenSource.CreateLinkedTokenSource(changed, timeout.Token, context.CancellationToken))
        using (any.Token.Register(() => woken.TrySetResult()))
        {
            await woken.Task;
        }

        // The controller sees changes before they are committed. An empty transaction waits for that, without writing.
        await manager.SubmitAsync("sandbox.wait", static _ => { }, context.CancellationToken);
        return Require(manager.Committed, reference);
    }

    public override async Task<ListSandboxesResponse> ListSandboxes(ListSandboxesRequest request, ServerCallContext context)
    {
        StoreView state = await manager.ReadAsync(context.CancellationToken);
        IEnumerable<Resource> remaining = state
            .ResourcesByKind(SandboxRecords.Kind)
            .Where(r => string.CompareOrdinal(r.Id, request.PageToken) >= 0)
            .OrderBy(static r => r.Id, StringComparer.Ordinal);
        var page = new ListSandboxesResponse();
        int bytes = 0;
        foreach (Resource resource in remaining)
        {
            SandboxRecord record = SandboxRecords.Read(resource);
            SandboxInfo info = record.Info;
            bool hasLabels = request.Labels.All(label => info.Labels.TryGetValue(label.Key, out string? value) && value == label.Value);
            if (info.Id.Length > 0 && (request.IncludeRuns || !info.IsRun) && hasLabels && SandboxOwners.IsListed(info, request))
            {
                // The token comes from a match, so that it reveals nothing about another client's sandboxes.
                if (bytes >= PageBytes)
                {
                    page.NextPageToken = resource.Id;
                    break;
                }

                page.Sandboxes.Add(WorkspaceProtection.Describe(record, state));
                bytes += info.CalculateSize();
            }
        }

        return page;
    }

    public override async Task<SandboxInfo> RenewSandbox(RenewSandboxRequest request, ServerCallContext context)
    {
        if (request.Lifetime is not null)
        {
            SandboxSpecs.ValidateDuration(request.Lifetime, "lifetime");
        }

        SandboxReference reference = request.Sandbox ?? new SandboxReference();
        await manager.SubmitAsync("sandbox.renew", RenewIfPresent, context.CancellationToken);
        return Require(await manager.ReadAsync(context.CancellationToken), reference);

        void RenewIfPresent(IStoreTransaction tx)
        {
            if (Find(tx, reference.Id) is { IsTombstone: false } record && Matches(record, reference))
            {
                Renew(tx, record, request.Lifetime);
                ResumeIfNeeded(tx, record, request);
            }
        }
    }

    public override async Task<RemoveSandboxResponse> RemoveSandbox(SandboxReference request, ServerCallContext context)
    {
        string key = SandboxRecords.GetKey(request.Id);
        var authors = new AuthorRecorder(context);
        RemoveSandboxResponse? response = null;

        // With a task ID, a retry can't remove a newer sandbox, so no deduplication receipt is needed.
        await manager.SubmitAsync(
            "sandbox.remove",
            tx => response = request.TaskId.Length > 0 ? Remove(tx) : manager.WriteOnce(tx, context, () => Remove(tx)),
            context.CancellationToken
        );
        return response!;

        RemoveSandboxResponse Remove(IStoreTransaction tx)
        {
            SandboxRecord? record = SandboxRecords.Find(tx, key);
            if (!Matches(record, request))
            {
                return new RemoveSandboxResponse();
            }

            SandboxRecords.Remove(tx, key);
            authors.AddRemoval(manager.Unwrap(tx), record.Info.IsRun ? "run" : "sandbox", record.Info.TaskId, request.Id);
            return new RemoveSandboxResponse { Existed = true };
        }
    }

    public override async Task<SandboxInfo> CancelRun(SandboxReference request, ServerCallContext context)
    {
        await manager.SubmitAsync("sandbox.cancel", CancelIfRunning, context.CancellationToken);
        return Require(await manager.ReadAsync(context.CancellationToken), request);

        void CancelIfRunning(IStoreTransaction tx)
        {
            if (Find(tx, request.Id) is not { } record || !record.Info.IsRun || record.Info.Exit is not null || !Matches(record, request))
            {
                return;
            }

            if (tx.Get<ClusterTask>(record.Info.TaskId) is { NodeId.Length: > 0 })
            {
                SandboxRecords.StopTask(tx, record, Api.TaskState.Shutdown);
                return;
            }

            SandboxLifecycle.Cancel(record, tx.Now);
            SandboxRecords.Save(tx, SandboxRecords.GetKey(request.Id), record);
            SandboxRecords.StopTask(tx, record, Api.TaskState.Remove);
        }
    }

    public override async Task<SandboxPoolInfo> SetPool(SetSandboxPoolRequest request, ServerCallContext context)
    {
        SandboxSpecs.Validate(request);
        var pool = new SandboxPoolRecord { Settings = request, SpecHash = SandboxSpecs.Hash(request) };
        await manager.SubmitAsync(
            "sandbox.set-pool",
            tx => manager.WriteOnce(tx, context, () => SavePool(tx, pool)),
            context.CancellationToken
        );
        return Array.Find(await DescribePoolsAsync(context), p => p.Name == request.Name) ?? throw PoolNotFound(request.Name);
    }

    public override async Task<ListSandboxPoolsResponse> ListPools(ListSandboxPoolsRequest request, ServerCallContext context) =>
        new() { Pools = { await DescribePoolsAsync(context) } };

    public override async Task<RemoveSandboxResponse> RemovePool(RemoveSandboxPoolRequest request, ServerCallContext context)
    {
        string key = SandboxRecords.GetPoolKey(request.Name);
        var authors = new AuthorRecorder(context);
        RemoveSandboxResponse? response = null;
        await manager.SubmitAsync(
            "sandbox.remove-pool",
            tx => response = manager.WriteOnce(tx, context, () => Remove(tx)),
            context.CancellationToken
        );
        return response!;

        RemoveSandboxResponse Remove(IStoreTransaction tx)
        {
            bool exists = tx.Get<Resource>(key) is not null;
            if (exists)
            {
                tx.Remove<Resource>(key);
                authors.AddRemoval(manager.Unwrap(tx), "pool", key, request.Name);
            }

            return new RemoveSandboxResponse { Existed = exists };
        }
    }

    private static bool Matches([NotNullWhen(true)] SandboxRecord? record, SandboxReference reference) =>
        record is not null && SandboxRecords.Matches(record.Info, reference.TaskId);

    private static SandboxInfo Require(IStoreReader state, SandboxReference reference) =>
        SandboxRecords.Find(state, SandboxRecords.GetKey(reference.Id)) is { IsTombstone: false } record && Matches(record, reference)
            ? WorkspaceProtection.Describe(record, state)
            : throw new SwarmException(SwarmErrorCode.NotFound, "the run or sandbox does not exist. It may have been removed or expired");

    private static SwarmException PoolNotFound(string name) =>
        new(SwarmErrorCode.NotFound, $"pool '{name}' does not exist. Create it with SetPoolAsync");

    private static void Complete(SandboxRecord record, string id, SandboxSpec spec, Timestamp now)
    {
        record.Info.Id = id;
        record.Info.CreatedAt = now;
        record.Info.IdleTimeout = spec.SuspendAfter ?? spec.IdleTimeout;
        record.Info.CanSuspend = spec.SuspendAfter is not null;
        record.LifetimeSince = spec.IsRun ? null : now;
        SandboxLifecycle.ApplyDefaultLifetime(record);
        SandboxLifecycle.Renew(record, lifetime: null, now);
    }

    private static void Renew(IStoreTransaction tx, SandboxRecord record, Duration? lifetime)
    {
        if (SandboxLifecycle.Renew(record, lifetime, tx.Now))
        {
            SandboxRecords.Save(tx, SandboxRecords.GetKey(record.Info.Id), record);
            SandboxRecords.ExtendLease(tx, record);
        }
    }

    // Returns null if nothing changed, so that no receipt is written either.
    private static Empty? SavePool(IStoreTransaction tx, SandboxPoolRecord pool)
    {
        SandboxPoolRecord? stored = SandboxRecords.FindPool(tx, pool.Settings.Name);
        if (pool.Equals(stored))
        {
            return null;
        }

        if (stored is null && tx.ResourcesByKind(SandboxRecords.PoolKind).Count() >= MaxPools)
        {
            throw new SwarmException(SwarmErrorCode.ResourceExhausted, $"the cluster already has {MaxPools} pools. Remove one first");
        }

        // Validates the task while there is a caller to report to. The two writes cancel out.
        tx.Remove<ClusterTask>(SandboxRecords.CreateTask(tx, pool.Settings.Spec));
        SandboxRecords.SavePool(tx, pool);
        return new Empty();
    }

    private SandboxRecord? Find(IStoreTransaction tx, string id) =>
        manager.GetController<SandboxController>(tx).Find(tx, SandboxRecords.GetKey(id));

    private SandboxReference? Attach(IStoreTransaction tx, CreateSandboxRequest request, string specHash)
    {
        if (Find(tx, request.Id) is not { } record || (request.IsRestored && record.Info.State == SandboxInfo.Types.State.Lost))
        {
            return null;
        }

        if (record.IsTombstone)
        {
            string outcome = record.Info.Exit switch
            {
                null => "",
                { Outcome: TaskExit.Types.Outcome.Exited } exit => $" with exit code {exit.ExitCode}",
                { } exit => $" with the outcome {exit.Outcome}",
            };
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"run '{request.Id}' has already finished{outcome}, and its result has expired. Increase KeepResult to keep results longer. "
                    + "To run it again, use a new ID or call Sandboxes.RemoveAsync first"
            );
        }

        bool isSame = request.SourceCase switch
        {
            CreateSandboxRequest.SourceOneofCase.Pool => record.Info.Pool == request.Pool,
            CreateSandboxRequest.SourceOneofCase.SnapshotId => record.ForkedFrom == request.SnapshotId,
            _ => record.SpecHash == specHash || SandboxSpecs.HasNewImage(record, request.Spec),
        };
        if (!isSame)
        {
            throw new SwarmException(
                SwarmErrorCode.AlreadyExists,
                $"{(record.Info.IsRun ? "run" : "sandbox")} '{request.Id}' already exists with a different spec, input, pool or snapshot. "
                    + "Use another ID, call FindAsync to keep using it, or remove it with its files. For a new image, call its ChangeImageAsync"
            );
        }

        // A job may attach to a run that a finished job or other code has started.
        if (tx.Get<Resource>(request.JobResourceId) is not null && tx.Get<Resource>(record.JobResourceId) is null)
        {
            record.JobResourceId = request.JobResourceId;
            SandboxRecords.Save(tx, SandboxRecords.GetKey(request.Id), record);
        }

        Renew(tx, record, lifetime: null);
        return new SandboxReference { Id = request.Id, TaskId = record.Info.TaskId };
    }

    private SandboxReference Create(IStoreTransaction tx, CreateSandboxRequest request, string specHash, FeatureCaller caller)
    {
        if (manager.GetClusterStoppedError() is { } stopped)
        {
            throw stopped;
        }

        SandboxController controller = manager.GetController<SandboxController>(tx);
        if (request.HasSnapshotId)
        {
            return Fork(tx, request, controller, caller);
        }

        SandboxRecord record;
        if (request.Spec is { } spec)
        {
            record = controller.Start(tx, spec, specHash, pool: "", request.Id);
            if (spec.IsRun && tx.Get<Resource>(request.JobResourceId) is not null)
            {
                controller.UsedIds.RequireRoom(tx);
                record.JobResourceId = request.JobResourceId;
            }
        }
        else
        {
            SandboxPoolRecord pool = SandboxRecords.FindPool(tx, request.Pool) ?? throw PoolNotFound(request.Pool);
            spec = pool.Settings.Spec;
            record = controller.Claim(tx, pool);
            controller.Owners.Assign(tx, record, request, spec, caller);
        }

        SandboxInfo info = record.Info;
        Complete(record, request.Id.Length > 0 ? request.Id : info.TaskId, spec, tx.Now);
        info.Labels.MergeFrom(request.Labels);
        info.Variables.Add(request.Variables);
        record.SpecBytes += request.Spec is null ? request.CalculateSize() : 0;
        SandboxRecords.Save(tx, SandboxRecords.GetKey(info.Id), record);
        SandboxRecords.ExtendLease(tx, record);
        return new SandboxReference { Id = info.Id, TaskId = info.TaskId };
    }

    private async Task<SandboxPoolInfo[]> DescribePoolsAsync(ServerCallContext context)
    {
        await manager.ReadAsync(context.CancellationToken);
        return await manager.InspectAsync<SandboxController, SandboxPoolInfo[]>(static (c, head) => c.DescribePools(head));
    }
}
