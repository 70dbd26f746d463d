// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Store;
using By = Swarm.Api.SelectBy.ByOneofCase;

namespace Swarm.Manager;

/// <summary>
/// Selects the changes that a watch receives. A change must match the kind, action mask and all filters of at least one entry. Immutable.
/// </summary>
internal sealed class WatchFilter
{
    private const WatchActionKind AllActions =
        WatchActionKind.WatchActionCreate | WatchActionKind.WatchActionUpdate | WatchActionKind.WatchActionRemove;

    private static readonly string[] KindNames =
    [
        "node",
        "service",
        "task",
        "network",
        "cluster",
        "secret",
        "config",
        "resource",
        "extension",
        "volume",
    ];

    private readonly List<Func<WatchActionKind, IStoreObject, bool>> _entries;

    /// <summary>Creates a filter from a watch request.</summary>
    /// <exception cref="SwarmException"><see cref="SwarmErrorCode.InvalidArgument"/>: the request is invalid.</exception>
    public WatchFilter(WatchRequest request)
    {
        _entries = [.. request.Entries.Select(ParseEntry)];
        Kinds = _entries.Count == 0 ? Enum.GetValues<ObjectKind>() : [.. request.Entries.Select(ParseKind)];
    }

    /// <summary>Gets the object kinds that the filter can match.</summary>
    public IReadOnlyCollection<ObjectKind> Kinds { get; }

    /// <summary>Checks whether a change matches the filter. A request with no entries matches everything.</summary>
    public bool Matches(WatchActionKind action, IStoreObject o) => _entries.Count == 0 || _entries.Exists(e => e(action, o));

    /// <summary>Converts an action to the corresponding API flag.</summary>
    public static WatchActionKind ToKind(ChangeAction action) =>
        action switch
        {
            ChangeAction.Create => WatchActionKind.WatchActionCreate,
            ChangeAction.Update => WatchActionKind.WatchActionUpdate,
            _ => WatchActionKind.WatchActionRemove,
        };

    private static Func<WatchActionKind, IStoreObject, bool> ParseEntry(WatchRequest.Types.WatchEntry entry)
    {
        if (entry.Action == 0 || (entry.Action & ~AllActions) != 0)
        {
            throw Rejected("each watch entry must have an action: 1 (create), 2 (update), 4 (remove), or a sum of these values");
        }

        if (entry.Kind.Length == 0)
        {
            throw Rejected("each watch entry must have an object kind, for example 'service'");
        }

        ObjectKind kind = ParseKind(entry);
        string? resourceKind = kind == ObjectKind.Resource && entry.Kind != "resource" ? entry.Kind : null;
        Func<IStoreObject, bool>[] filters = [.. entry.Filters.Select(f => ParseFilter(f, kind))];
        return (action, o) =>
            (entry.Action & action) != 0
            && o.Kind == kind
            && (resourceKind is null || ((Resource)o).Kind == resourceKind)
            && Array.TrueForAll(filters, f => f(o));
    }

    // Unrecognized names are treated as custom resource kinds.
    private static ObjectKind ParseKind(WatchRequest.Types.WatchEntry entry) =>
        Array.IndexOf(KindNames, entry.Kind) is >= 0 and var known ? (ObjectKind)known : ObjectKind.Resource;

    private static Func<IStoreObject, bool> ParseFilter(SelectBy by, ObjectKind kind) =>
        by.ByCase switch
        {
            By.Id => o => o.Id == by.Id,
            By.IdPrefix => o => o.Id.StartsWith(by.IdPrefix, StringComparison.Ordinal),
            By.Name => o => string.Equals(o.Name, by.Name, StringComparison.OrdinalIgnoreCase),
            By.NamePrefix => o => o.Name.StartsWith(by.NamePrefix, StringComparison.OrdinalIgnoreCase),
            By.Custom => o => Indices(o).Any(i => i.Key == by.Custom.Index && i.Val == by.Custom.Value),
            By.CustomPrefix => o =>
                Indices(o).Any(i => i.Key == by.CustomPrefix.Index && i.Val.StartsWith(by.CustomPrefix.Value, StringComparison.Ordinal)),
            By.ServiceId when kind == ObjectKind.Task => o => ((ClusterTask)o).ServiceId == by.ServiceId,
            By.NodeId when kind == ObjectKind.Task => o => ((ClusterTask)o).NodeId == by.NodeId,
            By.Slot when kind == ObjectKind.Task => o =>
                ((ClusterTask)o).ServiceId == by.Slot.ServiceId && ((ClusterTask)o).Slot == by.Slot.Slot,
            By.DesiredState when kind == ObjectKind.Task => o => ((ClusterTask)o).DesiredState == by.DesiredState,
            By.Role when kind == ObjectKind.Node => o => ((Node)o).Role == by.Role,
            By.Membership when kind == ObjectKind.Node => o =>
                (((Node)o).Spec?.Membership ?? NodeSpec.Types.Membership.Pending) == by.Membership,
            By.Kind when kind == ObjectKind.Resource => o => ((Resource)o).Kind == by.Kind,
            _ => throw Rejected($"a watch cannot filter objects of kind {KindNames[(int)kind]} by {by.ByCase}"),
        };

    private static IEnumerable<IndexEntry> Indices(IStoreObject o) =>
        (
            o switch
            {
                Node x => x.Spec?.Annotations,
                Service x => x.Spec?.Annotations,
                Network x => x.Spec?.Annotations,
                ClusterTask x => x.Annotations,
                Cluster x => x.Spec?.Annotations,
                Secret x => x.Spec?.Annotations,
                Config x => x.Spec?.Annotations,
                Volume x => x.Spec?.Annotations,
                Resource x => x.Annotations,
                Extension x => x.Annotations,
                _ => null,
            }
        )?.Indices
        ?? Enumerable.Empty<IndexEntry>();

    private static SwarmException Rejected(string message) => new(SwarmErrorCode.InvalidArgument, message);
}
