// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Store;
using State = Swarm.Api.UpdateStatus.Types.UpdateState;

namespace Swarm.Manager;

/// <summary>Replaces a service's secrets and configs with their latest versions.</summary>
internal static class VersionSelection
{
    /// <summary>Selects any newer versions of the secrets and configs that a service follows.</summary>
    /// <returns>The new spec, or null if no change is needed.</returns>
    public static ServiceSpec? SelectLatest(IStoreReader state, Service service)
    {
        IReadOnlyList<string> followed = DataVersions.GetFollowed(service);
        if (followed.Count == 0 || service.Spec?.Task is not { } task)
        {
            return null;
        }

        var latest = new Dictionary<string, IStoreObject>(StringComparer.Ordinal);
        IReadOnlyDictionary<string, string> selected = RevisionHistory.GetSelectedVersions(state, service.Id);
        foreach (IStoreObject used in DataVersions.GetUsed(state, task))
        {
            string key = DataVersions.GetKey(used);
            if (!followed.Contains(key, StringComparer.OrdinalIgnoreCase))
            {
                continue;
            }

            IStoreObject newest = DataVersions.FindLatest(state, used);
            if (newest.Id != used.Id && selected.GetValueOrDefault(key) != newest.Id && !WasRolledBackBeforeRestore(state, service, newest))
            {
                latest[used.Id] = newest;
            }
        }

        return latest.Count == 0 ? null : service.Spec.WithTask(Replace(task, latest));
    }

    // A restored service has no history, so infer which versions it has already tried from the rollback time.
    private static bool WasRolledBackBeforeRestore(IStoreReader state, Service service, IStoreObject version)
    {
        UpdateStatus? status = service.UpdateStatus;
        if (status?.State is not (State.RollbackStarted or State.RollbackPaused or State.RollbackCompleted) || status.StartedAt is null)
        {
            return false;
        }

        bool hasHistory = state.ByNamePrefix<Resource>(ServiceRevisions.GetNamePrefix(service.Id)).Any();
        return !hasHistory && version.Meta?.CreatedAt is { } created && created <= status.StartedAt;
    }

    private static TaskSpec Replace(TaskSpec task, Dictionary<string, IStoreObject> latest)
    {
        TaskSpec replaced = task.WithResourceReferences(
            task.ResourceReferences.Select(r =>
                latest.TryGetValue(r.ResourceId, out IStoreObject? version) ? r.WithResourceId(version.Id) : r
            )
        );
        if (task.Container is { } container)
        {
            replaced.Container = container
                .WithSecrets(
                    container.Secrets.Select(s =>
                        latest.TryGetValue(s.SecretId, out IStoreObject? version)
                            ? s.WithSecretId(version.Id).WithSecretName(version.Name)
                            : s
                    )
                )
                .WithConfigs(
                    container.Configs.Select(c =>
                        latest.TryGetValue(c.ConfigId, out IStoreObject? version)
                            ? c.WithConfigId(version.Id).WithConfigName(version.Name)
                            : c
                    )
                );
        }

        return replaced;
    }
}
