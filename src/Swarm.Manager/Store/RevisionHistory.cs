// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Internal;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Stores each service's spec history. Thread-safe.</summary>
/// <remarks>
/// A new service has no stored revisions, since its only spec is on the service itself. Each change stores the new spec and, if needed, the
/// old one in the same transaction. See <see cref="ServiceRevisions"/> for the storage format.
/// </remarks>
internal static class RevisionHistory
{
    // The author recorded for automatic changes, such as picking up a new secret version.
    private const string Managers = "the managers";

    /// <summary>Gets the complete history of a service.</summary>
    /// <returns>The revisions, ordered by number.</returns>
    public static IReadOnlyList<ServiceRevision> Read(IStoreReader state, Service service)
    {
        ArgumentNullException.ThrowIfNull(state);
        ArgumentNullException.ThrowIfNull(service);
        return ServiceRevisions.Complete(service, GetStored(state, service.Id));
    }

    /// <summary>Adds a service's new spec to its history.</summary>
    public static void Add(IStoreTransaction tx, Service before, Service after)
    {
        ServiceSpec? spec = ServiceRevisions.Redact(after.Spec);
        if (spec is null || spec.Equals(ServiceRevisions.Redact(before.Spec)))
        {
            // Even rewriting an identical spec overwrites the previous spec version, which is needed to look up the author and time, so
            // save the history first.
            if (before.PreviousSpec is not null)
            {
                StoreAll(tx, before);
            }

            return;
        }

        IReadOnlyList<ServiceRevision> history = StoreAll(tx, before);
        var revision = new ServiceRevision
        {
            Number = history.Count == 0 ? 1 : history[^1].Number + 1,
            SpecVersion = after.SpecVersion.Index,
            CreatedAt = tx.Now,
            Author = Managers,
            BasedOn = ServiceRevisions.FindCurrent(before, history)?.Number ?? 0,
            Spec = spec.CalculateSize() <= ServiceRevisions.MaxSpecBytes ? spec : null,
        };
        foreach ((string key, string id) in DataVersions.GetSelected(tx, before, after))
        {
            revision.SelectedVersions[key] = id;
        }

        Create(tx, after.Id, revision);
    }

    /// <summary>
    /// Persists the revisions that exist only on the service object. Call this before a change drops a spec from the object, to keep
    /// revision numbers stable.
    /// </summary>
    /// <param name="service">The service before the change.</param>
    /// <returns>The complete history, ordered by number.</returns>
    public static IReadOnlyList<ServiceRevision> StoreAll(IStoreTransaction tx, Service service)
    {
        IReadOnlyList<ServiceRevision> history = Read(tx, service);
        HashSet<ulong> stored = [.. GetStored(tx, service.Id).Select(static r => r.Number)];
        foreach (ServiceRevision revision in history)
        {
            if (!stored.Contains(revision.Number))
            {
                Create(tx, service.Id, revision);
            }
        }

        return history;
    }

    /// <summary>Copies authors from a service's change records to its stored revisions, which are retained longer.</summary>
    public static void StoreAuthors(IStoreTransaction tx, string serviceId)
    {
        var records = ManagerRecords.ReadChanges(tx.ByNamePrefix<Resource>(ManagerRecords.GetChangePrefix(serviceId))).ToList();
        foreach (Resource stored in tx.ByNamePrefix<Resource>(ServiceRevisions.GetNamePrefix(serviceId)).ToList())
        {
            if (
                stored.Kind == ServiceRevisions.Kind
                && ServiceRevisions.Read(stored) is { } revision
                && ManagerRecords.FindAuthor(records, revision.SpecVersion, isRollback: false) is { } author
                && author != revision.Author
            )
            {
                revision.Author = author;
                tx.Update(stored.WithPayload(Payloads.Pack(revision)));
            }
        }
    }

    /// <summary>
    /// Gets the newest versions of secrets and configs that the managers have selected for a service so far. The keys come from
    /// <see cref="DataVersions.GetKey(ResourceType, string)"/>.
    /// </summary>
    internal static IReadOnlyDictionary<string, string> GetSelectedVersions(IStoreReader state, string serviceId) =>
        GetStored(state, serviceId).MaxBy(static r => r.Number)?.SelectedVersions.ToDictionary(StringComparer.OrdinalIgnoreCase)
        ?? new Dictionary<string, string>(StringComparer.OrdinalIgnoreCase);

    private static IEnumerable<ServiceRevision> GetStored(IStoreReader state, string serviceId) =>
        state.ByNamePrefix<Resource>(ServiceRevisions.GetNamePrefix(serviceId)).Select(ServiceRevisions.Read).OfType<ServiceRevision>();

    private static void Create(IStoreTransaction tx, string serviceId, ServiceRevision revision)
    {
        string name = ServiceRevisions.GetNamePrefix(serviceId) + revision.Number.ToString(CultureInfo.InvariantCulture);
        if (tx.GetByName<Resource>(name) is not null)
        {
            return; // Written by another program. History must not block the service update.
        }

        ManagedKinds.EnsureExists(tx, ServiceRevisions.Kind, "Previous service specs. Maintained by the managers.");

        tx.Create(
            new Resource
            {
                Id = tx.Ids.NewId(),
                Annotations = new Annotations { Name = name },
                Kind = ServiceRevisions.Kind,
                Payload = Payloads.Pack(revision),
            }
        );
    }
}
