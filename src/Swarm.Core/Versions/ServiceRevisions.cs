// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Internal;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>Reads a service's history, in which each spec is a numbered revision. Thread-safe.</summary>
/// <remarks>
/// Managers store a revision as a resource when a service changes. The current and previous specs on the service object are included in the
/// history even if they have no resource, for example because a SwarmKit manager made the change.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class ServiceRevisions
{
    /// <summary>The resource kind, which is also the name of the extension that defines it.</summary>
    public const string Kind = "swarm.ext.v1.service-revision";

    /// <summary>
    /// The maximum size of a stored spec, in bytes (64 KiB). Larger specs get a revision number, but their content is omitted.
    /// </summary>
    public const int MaxSpecBytes = 64 * 1024;

    /// <summary>Gets the name prefix shared by a service's revision resources.</summary>
    /// <returns>The prefix, to which the revision number is appended.</returns>
    public static string GetNamePrefix(string serviceId) => $"{Kind}.{serviceId}.";

    /// <summary>Gets the ID of the service that a revision resource belongs to.</summary>
    /// <returns>The ID, or null if the resource name is not in the expected format.</returns>
    public static string? GetServiceId(Resource resource)
    {
        string name = resource.Annotations?.Name ?? "";
        int end = name.LastIndexOf('.');
        return name.StartsWith(Kind + ".", StringComparison.Ordinal) && end > Kind.Length ? name[(Kind.Length + 1)..end] : null;
    }

    /// <summary>Parses the revision stored in a resource.</summary>
    /// <returns>The revision, or null if the resource does not contain one.</returns>
    public static ServiceRevision? Read(Resource resource) =>
        ManagerRecords.ReadPayload<ServiceRevision>(resource) is { Number: > 0 } revision ? revision : null;

    /// <summary>Builds a service's full history, adding its current and previous specs if they are missing.</summary>
    /// <param name="stored">The stored revisions, in any order.</param>
    /// <returns>The revisions, ordered by number. Use <see cref="FindCurrent"/> to find the current one.</returns>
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

    /// <summary>Finds the revision that matches a service's current spec.</summary>
    /// <returns>The revision, or null if the history is out of sync with the service.</returns>
    public static ServiceRevision? FindCurrent(Service service, IReadOnlyList<ServiceRevision> history) =>
        Find(history, Redact(service.Spec), service.SpecVersion?.Index ?? 0);

    /// <summary>Finds the revision that matches a service's previous spec, which is the default rollback target.</summary>
    /// <returns>The revision, or null if the service has no previous spec.</returns>
    public static ServiceRevision? FindPrevious(Service service, IReadOnlyList<ServiceRevision> history) =>
        service.PreviousSpec is { } previous ? Find(history, Redact(previous), service.PreviousSpecVersion?.Index ?? 0) : null;

    /// <summary>
    /// Strips what must not be kept in the history: registry credentials, the caller's trace context and the replica count chosen by the
    /// autoscaler. The last two would make otherwise identical specs differ.
    /// </summary>
    /// <param name="spec">The spec, or null.</param>
    /// <returns>A redacted copy, or the original if there is nothing to strip.</returns>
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

    // Fall back to comparing content, because resubmitting an unchanged spec still bumps its version.
    private static ServiceRevision? Find(IReadOnlyList<ServiceRevision> all, ServiceSpec? redacted, ulong version) =>
        all.LastOrDefault(r => r.SpecVersion == version) ?? all.LastOrDefault(r => r.Spec is not null && r.Spec.Equals(redacted));
}
