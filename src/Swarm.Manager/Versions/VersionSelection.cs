// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Replaces the secrets and configs of a service by their latest versions.</summary>
internal static class VersionSelection
{
    /// <summary>Selects the latest versions that a service follows and does not use yet.</summary>
    /// <returns>The new spec. Null if the service does not need another spec.</returns>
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
            if (newest.Id != used.Id && selected.GetValueOrDefault(key) != newest.Id)
            {
                latest[used.Id] = newest;
            }
        }

        return latest.Count == 0 ? null : service.Spec.WithTask(Replace(task, latest));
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
