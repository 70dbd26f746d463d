// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Internal;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Swarm.Store;
using Action = Swarm.Api.Ext.ChangeRecord.Types.Action;

namespace Swarm.Manager;

/// <summary>
/// Writes an audit record of who made a change, in the same transaction as the change. <see cref="ManagerRecords"/> reads the records. This
/// type is immutable.
/// </summary>
internal sealed class AuthorRecorder(ServerCallContext context)
{
    private static readonly ResourceRing Ring = new("changeslog", ManagerRecords.MaxChanges);

    private readonly ICallerIdentity? _caller = context.FindCaller();
    private readonly CallOrigin _origin = CallOrigin.Read(context.RequestHeaders ?? Metadata.Empty);

    /// <summary>Adds an audit record unless the object's settings are unchanged.</summary>
    /// <param name="tx">The transaction that made the change.</param>
    /// <param name="before">The object before the change, or null if it was created.</param>
    /// <param name="after">The object after the change, or null if it was removed.</param>
    /// <param name="isRollback">True if the change is a service rollback.</param>
    public void Add(IStoreTransaction tx, IStoreObject? before, IStoreObject? after, bool isRollback = false)
    {
        // Skip resources: applications store state in them, and those writes would soon evict all other records.
        if (
            _caller is null
            || (after ?? before) is not { } subject
            || subject is Resource or Api.Objects.Extension or ClusterTask
            || AreEqual(before, after)
        )
        {
            return;
        }

        var change = new ChangeRecord
        {
            Action = (before, after) switch
            {
                (null, _) => Action.Created,
                (_, null) => Action.Removed,
                _ => isRollback ? Action.RolledBack : Action.Changed,
            },
            Kind = subject.GetType().Name.ToLowerInvariant(),
            ObjectId = subject.Id,
            Name = subject is Node node ? NameOf(node) : ObjectNaming.GetName(subject),
            Author = Describe(tx, _caller),
            SpecVersion = (after as Service)?.SpecVersion?.Index ?? 0,
            Summary = string.Join(", ", Summarize(before, after)),
            Stack = CallOrigin.Clean(subject.GetAnnotations()?.Labels.GetValueOrDefault(ObjectNaming.StackLabel) ?? ""),
        };
        Write(tx, change);
        if (before is Service && after is Service)
        {
            RevisionHistory.StoreAuthors(tx, subject.Id);
        }
    }

    /// <summary>Adds an audit record if a person has removed a run, a sandbox or a pool.</summary>
    /// <remarks>Applications and their users remove so many that they would soon evict all other records.</remarks>
    public void AddRemoval(IStoreTransaction tx, string kind, string id, string name)
    {
        if (_caller is { Role: CallerRole.Manager or CallerRole.Client } && _origin.Tool.Length > 0)
        {
            Write(
                tx,
                new ChangeRecord
                {
                    Action = Action.Removed,
                    Kind = kind,
                    ObjectId = id,
                    Name = CallOrigin.Clean(name),
                    Author = Describe(tx, _caller),
                }
            );
        }
    }

    private static void Write(IStoreTransaction tx, ChangeRecord change)
    {
        ManagedKinds.EnsureExists(tx, ManagerRecords.ChangeKind, "Recent changes and their authors. Maintained by the managers.");
        string id = Ring.AllocateSlot(tx);

        // Resource names are shared across kinds, so use an unpredictable suffix that cannot be claimed in advance.
        string name = ManagerRecords.GetChangePrefix(change.ObjectId) + tx.Ids.NewId();
        tx.Create(
            new Resource
            {
                Id = id,
                Annotations = new Annotations { Name = name },
                Kind = ManagerRecords.ChangeKind,
                Payload = Payloads.Pack(change),
            }
        );
    }

    // Cluster updates always count as changes, since they can rotate tokens and keys without changing the spec.
    private static bool AreEqual(IStoreObject? before, IStoreObject? after) =>
        (before, after) switch
        {
            (Service a, Service b) => Equals(ServiceRevisions.Redact(a.Spec), ServiceRevisions.Redact(b.Spec)),
            (Node a, Node b) => Equals(a.Spec, b.Spec),
            (Secret a, Secret b) => Equals(a.Spec, b.Spec),
            (Config a, Config b) => Equals(a.Spec, b.Spec),
            (Volume a, Volume b) => Equals(a.Spec, b.Spec),
            _ => false,
        };

    // Services need no summary because their revisions record what changed.
    private static IEnumerable<string> Summarize(IStoreObject? before, IStoreObject? after)
    {
        if (before is null or Service || after is null)
        {
            return [];
        }

        string?[] parts = (before, after) switch
        {
            (Node { Spec: { } a }, Node { Spec: { } b }) =>
            [
                Compare("availability", a.Availability, b.Availability),
                Compare("role", a.DesiredRole, b.DesiredRole),
            ],
            (Volume { Spec: { } a }, Volume { Spec: { } b }) => [Compare("availability", a.Availability, b.Availability)],
            (Cluster a, Cluster b) => [Equals(a.RootCa?.JoinTokens, b.RootCa?.JoinTokens) ? null : "join tokens"],
            _ => [],
        };
        bool hasSameLabels = GetUserAnnotations(before).Labels.Equals(GetUserAnnotations(after).Labels);
        return parts.Append(hasSameLabels ? null : "labels").OfType<string>();
    }

    private static Annotations GetUserAnnotations(IStoreObject o) =>
        o is Node node ? DrainRules.GetUserAnnotations(node) : o.GetAnnotations() ?? new Annotations();

    private static string? Compare<T>(string name, T before, T after)
        where T : struct, System.Enum => before.Equals(after) ? null : $"{name}: {after.ToString().ToLowerInvariant()}";

    private static string NameOf(Node node)
    {
        if (CallOrigin.Clean(ObjectNaming.GetName(node)) is { Length: > 0 } name)
        {
            return name;
        }

        if (CallOrigin.Clean(node.Description?.Hostname ?? "") is { Length: > 0 } host)
        {
            return host;
        }

        return node.Id;
    }

    // A manager holds all cluster keys, so the origin it reports is as trustworthy as its certificate. Other callers could claim to be
    // anyone.
    private string Describe(IStoreReader state, ICallerIdentity caller)
    {
        Node? node = state.Get<Node>(caller.NodeId);
        string name = node is not null
            ? NameOf(node)
            : ManagerRecords.ReadPayload<ClientInfo>(state.Get<Resource>(caller.NodeId))?.Name ?? caller.NodeId;
        if (caller.Role == CallerRole.Manager)
        {
            if (_origin.Tool.Length == 0)
            {
                return $"manager {name}".TrimEnd();
            }

            if (_origin.User.Length == 0)
            {
                return $"{_origin.Tool} on {name}";
            }

            return $"{_origin.User} ({_origin.Tool} on {name})";
        }

        string identity = $"{(node is null ? "client" : "worker")} {name}";
        if (_origin.Tool.Length == 0)
        {
            return identity;
        }

        if (_origin.User.Length == 0)
        {
            return $"{identity} (not verified: {_origin.Tool})";
        }

        return $"{identity} (not verified: {_origin.User}, {_origin.Tool})";
    }
}
