// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;

namespace Swarm.Testing.Tests.Histories;

/// <summary>User requests for versioned secrets and service revisions.</summary>
internal static class DataSteps
{
    private const int MaxSecrets = 3;

    public static IReadOnlyList<Operation> All { get; } =
    [
        new("create a secret", 2, Create),
        new("create a version of a secret", 4, CreateVersion),
        new("remove old versions of a secret", 1, RemoveOldVersions),
        new("let a service follow a secret", 4, Follow),
        new("return to a revision", 3, RollBack),
    ];

    /// <summary>Creates one more version of each secret, which every service that follows the secret must then use.</summary>
    /// <returns>A function that returns the first service still using an older version, or null if there is none.</returns>
    public static Func<string?> CreateLastVersions(HistoryCluster history)
    {
        foreach (Secret secret in GetLatest(history).ToList())
        {
            history.TryCall(() => CreateVersionAsync(history, NameOf(secret)));
        }

        HashSet<string> latest = [.. GetLatest(history).Select(static s => s.Id)];
        return () =>
            history
                .Services(ServiceSteps.IsPermanent)
                .Where(s => UsesOldVersion(history, s, latest))
                .Select(static s => $"service {s.Spec.Annotations.Name} does not use the latest version of its secrets")
                .FirstOrDefault();
    }

    private static bool UsesOldVersion(HistoryCluster history, Service service, HashSet<string> latest)
    {
        IReadOnlyList<string> followed = DataVersion.GetFollowed(service.Spec.Annotations, ResourceType.Secret);
        return GetUsed(history, service).Any(s => followed.Contains(NameOf(s)) && !latest.Contains(s.Id));
    }

    private static IEnumerable<Secret> GetUsed(HistoryCluster history, Service service) =>
        service.Spec.Task.ResourceReferences.Select(r => history.State.Get<Secret>(r.ResourceId)).OfType<Secret>();

    // All versions share the name of the first version, which may have been removed.
    private static string NameOf(Secret secret) => DataVersion.Of(secret.Spec.Annotations).Name;

    private static IEnumerable<Secret> GetLatest(HistoryCluster history) =>
        history
            .State.All<Secret>()
            .GroupBy(NameOf, StringComparer.Ordinal)
            .OrderBy(static versions => versions.Key, StringComparer.Ordinal)
            .Select(static versions => versions.MaxBy(static s => DataVersion.Of(s.Spec.Annotations).Number)!);

    private static bool Create(HistoryCluster history)
    {
        if (GetLatest(history).Count() >= MaxSecrets)
        {
            return false;
        }

        var spec = new SecretSpec
        {
            Annotations = new Annotations { Name = history.NewName("secret") },
            Data = ByteString.CopyFromUtf8("1"),
        };
        history.TryCall(() => history.Client.Secrets.CreateAsync(spec), SwarmErrorCode.AlreadyExists);
        return true;
    }

    private static bool CreateVersion(HistoryCluster history)
    {
        if (history.Pick(GetLatest(history)) is not { } secret)
        {
            return false;
        }

        history.TryCall(() => CreateVersionAsync(history, NameOf(secret)));
        return true;
    }

    private static Task CreateVersionAsync(HistoryCluster history, string name) =>
        history.Client.Secrets.CreateVersionAsync(name, ByteString.CopyFromUtf8("next"));

    private static bool RemoveOldVersions(HistoryCluster history)
    {
        if (history.Pick(GetLatest(history)) is not { } secret)
        {
            return false;
        }

        // A service may start using a version while it is being removed.
        history.TryCall(
            () => history.Client.Secrets.RemoveOldVersionsAsync(NameOf(secret), keep: 3),
            SwarmErrorCode.NotFound,
            SwarmErrorCode.InvalidArgument
        );
        return true;
    }

    private static bool Follow(HistoryCluster history)
    {
        if (history.Pick(GetLatest(history)) is not { } secret)
        {
            return false;
        }

        string name = NameOf(secret);
        if (
            history.Pick(
                history
                    .Services(ServiceSteps.IsPermanent)
                    .Where(s => s.Spec.Task.Container is null && GetUsed(history, s).All(u => NameOf(u) != name))
            )
            is not { } service
        )
        {
            return false;
        }

        history.TryCall(() => history.Client.Services.EditAsync(service.Id, spec =>
                {
                    spec.Annotations.Labels[DataVersion.GetFollowLabel(ResourceType.Secret, name)] = LatestVersions.Value;
                    spec.Task.ResourceReferences.Add(new ResourceReference { ResourceId = secret.Id, ResourceType = ResourceType.Secret });
                }), SwarmErrorCode.OutOfSequence, SwarmErrorCode.InvalidArgument);
        return true;
    }

    private static bool RollBack(HistoryCluster history)
    {
        if (history.Pick(history.Services(static s => s.PreviousSpec is not null)) is not { } service)
        {
            return false;
        }

        ServiceHistory? revisions = null;
        history.TryCall(async () => revisions = await history.Client.Services.GetHistoryAsync(service.Id));
        ulong number = revisions!.Revisions[history.Random.Next(revisions.Revisions.Count)].Number;

        // The revision may have been removed in the meantime, or may use a secret that no longer exists.
        history.TryCall(
            () => history.Client.Services.RollBackAsync(service.Id, number),
            SwarmErrorCode.FailedPrecondition,
            SwarmErrorCode.InvalidArgument,
            SwarmErrorCode.OutOfSequence
        );
        return true;
    }
}
