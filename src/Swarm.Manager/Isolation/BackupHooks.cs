// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Runs features' backup rules. A bug in one fails the whole backup or restore, which would otherwise be incomplete.</summary>
internal sealed class BackupHooks
{
    /// <summary>Gets or sets the callback that reports a failed rule. Set it before the manager starts.</summary>
    public Action<ManagerFeature, string, Exception>? OnFailed { get; set; }

    public Resource? ToBackup(ManagerFeature feature, Resource stored) =>
        Run(feature, nameof(ToBackup), () => RequireSameIdentity(stored, feature.Declared.ToBackup(Copy(feature, stored))));

    public long GetRestoreOrder(ManagerFeature feature, Resource restored) =>
        Run(feature, nameof(GetRestoreOrder), () => feature.Declared.GetRestoreOrder(Copy(feature, restored)));

    public RestoreMerge Merge(ManagerFeature feature, IStoreReader state, Resource restored, ServiceAdmission admission)
    {
        Resource stored = CopyingReader.For(state, feature).Get<Resource>(restored.Id)!;
        RestoreMerge result = Run(feature, nameof(Merge), () =>
            feature.Declared.Merge(stored, restored)
            ?? throw new InvalidOperationException("Merge returned null. Return RestoreMerge.None instead.")
        );
        if (result.Write is not { } write)
        {
            return result;
        }

        return new RestoreMerge(
            tx => Run(feature, nameof(Merge), () => write(CopyingTransaction.Isolate(tx, admission, feature))),
            result.Difference
        );
    }

    public void OnRestored(ManagerFeature feature, IStoreTransaction tx, IStoreReader backup, ServiceAdmission admission) =>
        Run(feature, nameof(OnRestored), () =>
            feature.Declared.OnRestored(CopyingTransaction.Isolate(tx, admission, feature), CopyingReader.For(backup, feature))
        );

    private static Resource Copy(ManagerFeature feature, Resource resource) => feature.Declared.CopiesObjects ? resource.Clone() : resource;

    private static Resource? RequireSameIdentity(Resource stored, Resource? saved)
    {
        if (
            saved is not null
            && (saved.Id != stored.Id || saved.Kind != stored.Kind || saved.Annotations?.Name != stored.Annotations?.Name)
        )
        {
            throw new InvalidOperationException(
                "ToBackup must keep the resource's id, kind and name, or the backup could not be restored."
            );
        }

        return saved;
    }

    private T Run<T>(ManagerFeature feature, string hook, Func<T> run)
    {
        try
        {
            return run();
        }
        catch (Exception e) when (e is not SwarmException)
        {
            OnFailed?.Invoke(feature, hook, e);
            throw new SwarmException(SwarmErrorCode.Internal, $"feature '{feature.Name}' failed in {hook}. See the leader's log", e);
        }
    }

    private void Run(ManagerFeature feature, string hook, Action run) => Run(feature, hook, () =>
        {
            run();
            return true;
        });
}
