// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Internal;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>Reads the history of a service: the specs that it had. Each spec is a revision with a number. Thread-safe.</summary>
/// <remarks>
/// Managers store the revisions as resources when a service changes. A service object itself contains only the current and the previous
/// spec. So these two are part of the history, too, if no resource has them, for example because a SwarmKit manager changed the service.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class ServiceRevisions
{
    /// <summary>The kind of the resources, and the name of the extension that defines this kind.</summary>
    public const string Kind = "swarm.ext.v1.service-revision";

    /// <summary>The maximum size of a spec in the history, in bytes: 64 KiB. The history contains larger specs only as numbers.</summary>
    public const int MaxSpecBytes = 64 * 1024;

    /// <summary>Gets the start of the names of all resources with revisions of a service.</summary>
    /// <returns>The prefix. The number of the revision follows.</returns>
    public static string GetNamePrefix(string serviceId) => $"{Kind}.{serviceId}.";

    /// <summary>Gets the id of the service whose revision a resource contains.</summary>
    /// <returns>The id. Null if the resource has an unexpected name.</returns>
    public static string? GetServiceId(Resource resource)
    {
        string name = resource.Annotations?.Name ?? "";
        int end = name.LastIndexOf('.');
        return name.StartsWith(Kind + ".", StringComparison.Ordinal) && end > Kind.Length ? name[(Kind.Length + 1)..end] : null;
    }

    /// <summary>Gets the revision that a resource contains.</summary>
    /// <returns>The revision. Null if the resource does not contain a revision.</returns>
    public static ServiceRevision? Read(Resource resource)
    {
        try
        {
            return resource.Payload is { } payload && payload.TryRead(out ServiceRevision? revision) && revision.Number > 0
                ? revision
                : null;
        }
        catch (InvalidProtocolBufferException)
        {
            return null; // Another program can have written the resource.
        }
    }

    /// <summary>Gets the complete history of a service.</summary>
    /// <param name="stored">The revisions in its resources, in any order.</param>
    /// <returns>The revisions, ordered by number. One of them has the current spec: see <see cref="FindCurrent"/>.</returns>
    public static IReadOnlyList<ServiceRevision> Complete(Service service, IEnumerable<ServiceRevision> stored)
    {
        List<ServiceRevision> all = [.. stored.OrderBy(static r => r.Number)];

        // After a rollback, the previous spec is newer than the current spec.
        if (service.PreviousSpecVersion?.Index > service.SpecVersion?.Index)
        {
            AddIfMissing(all, service.Spec, service.SpecVersion);
            AddIfMissing(all, service.PreviousSpec, service.PreviousSpecVersion);
        }
        else
        {
            AddIfMissing(all, service.PreviousSpec, service.PreviousSpecVersion);
            AddIfMissing(all, service.Spec, service.SpecVersion);
        }

        return all;
    }

    /// <summary>Finds the revision with the current spec of a service.</summary>
    /// <returns>The revision. Null if the history does not belong to this version of the service.</returns>
    public static ServiceRevision? FindCurrent(Service service, IReadOnlyList<ServiceRevision> history) =>
        Find(history, Redact(service.Spec), service.SpecVersion?.Index ?? 0);

    /// <summary>Finds the revision with the previous spec of a service. A rollback without a number returns to it.</summary>
    /// <returns>The revision. Null if the service has no previous spec.</returns>
    public static ServiceRevision? FindPrevious(Service service, IReadOnlyList<ServiceRevision> history) =>
        service.PreviousSpec is { } previous ? Find(history, Redact(previous), service.PreviousSpecVersion?.Index ?? 0) : null;

    /// <summary>
    /// Removes the parts of a spec that the history must not contain: the credentials for registries, the trace of the call that wrote
    /// the spec, and the number that scaling chose. With the last two, equal specs would differ.
    /// </summary>
    /// <param name="spec">The spec, or null.</param>
    /// <returns>The spec itself, or a copy.</returns>
    public static ServiceSpec? Redact(ServiceSpec? spec)
    {
        spec = ScaledReplicas.WithoutChosen(spec);
        if (spec?.Task?.Container?.PullOptions is not null)
        {
            spec = spec.WithTask(spec.Task.WithContainer(spec.Task.Container.WithPullOptions(null)));
        }

        return spec?.Annotations is { } annotations && annotations.Labels.ContainsKey(TraceLabel.Name)
            ? spec.WithAnnotations(annotations.WithLabels(annotations.Labels.Where(static l => l.Key != TraceLabel.Name)))
            : spec;
    }

    private static void AddIfMissing(List<ServiceRevision> all, ServiceSpec? spec, ObjectVersion? version)
    {
        ulong index = version?.Index ?? 0;
        if (Redact(spec) is not { } redacted || Find(all, redacted, index) is not null)
        {
            return;
        }

        ServiceRevision? last = all.Count == 0 ? null : all[^1];
        var missing = new ServiceRevision
        {
            Number = last is null ? 1 : last.Number + 1,
            SpecVersion = index,
            Spec = redacted.CalculateSize() <= MaxSpecBytes ? redacted : null,
        };
        if (last is not null)
        {
            missing.SelectedVersions.Add(last.SelectedVersions);
        }

        all.Add(missing);
    }

    // If a client writes a spec again without a change, only the version of the spec changes.
    private static ServiceRevision? Find(IReadOnlyList<ServiceRevision> all, ServiceSpec? redacted, ulong version) =>
        all.LastOrDefault(r => r.SpecVersion == version) ?? all.LastOrDefault(r => r.Spec is not null && r.Spec.Equals(redacted));
}
