// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;
using System.Text;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Internal;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Reads and writes stored snapshots. Each read returns a private copy.</summary>
internal static class SnapshotRecords
{
    public const string Kind = "swarm.ext.v1.snapshot";

    public static SnapshotRecord Read(Resource resource) => SnapshotRecord.Parser.ParseFrom(resource.Payload.Value);

    public static IEnumerable<SnapshotRecord> ReadAll(IStoreReader state) => state.ResourcesByKind(Kind).Select(Read);

    public static SnapshotRecord? Find(IStoreReader state, string? id) =>
        id?.Length > 0 && state.Get<Resource>(GetKey(id)) is { Kind: Kind } stored ? Read(stored) : null;

    /// <summary>Reads the records from an ID on, in order.</summary>
    public static IEnumerable<SnapshotRecord> ReadFrom(StoreView state, string id) =>
        state.ResourcesByKind(Kind, GetKey(""), GetKey(id)).Select(Read);

    /// <summary>Gets the start of the IDs of a workspace's or a volume's undo snapshots, so that the store finds them without a scan.</summary>
    public static string GetUndoPrefix(string sandboxId, string volume) =>
        $"undo-{Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes($"{sandboxId}\n{volume}")), 0, 4)}";

    public static SnapshotRecord[] FindUndo(IStoreReader state, string sandboxId, string volume) =>
        [
            .. state
                .ResourcesByKind(Kind, GetKey(GetUndoPrefix(sandboxId, volume)))
                .Select(Read)
                .Where(snapshot => snapshot.Info.SandboxId == sandboxId && snapshot.Info.Volume == volume),
        ];

    /// <summary>Gets whether a snapshot only serves an export or an operation, and so is nobody's copy.</summary>
    public static bool IsTemporary(SnapshotRecord snapshot) => snapshot.ExpiresAt is not null && !snapshot.Info.IsUndo;

    /// <summary>Gets whether a user took or imported a snapshot to keep it.</summary>
    public static bool IsUsers(SnapshotRecord snapshot) =>
        snapshot is { IsImage: false, IsPart: false, Info.IsAutomatic: false, ExpiresAt: null };

    /// <summary>Gets whether callers see a record. A volume in a workspace's snapshot isn't listed, but can be its latest copy.</summary>
    /// <param name="isNamed">Whether the caller asks for it by ID.</param>
    public static bool IsVisible([NotNullWhen(true)] SnapshotRecord? snapshot, bool isNamed) =>
        snapshot is { IsImage: false } && (!snapshot.IsPart || (isNamed && snapshot.Info.Volume.Length > 0));

    public static SnapshotRecord Require(IStoreReader state, string id) => Find(state, id) ?? throw NotFound(id);

    public static SwarmException NotFound(string id) =>
        new(SwarmErrorCode.NotFound, $"snapshot '{UntrustedText.Sanitize(UntrustedText.Truncate(id, 64))}' does not exist");

    /// <summary>Gets everything that a holder keeps.</summary>
    public static IEnumerable<Layer> GetLayers(SnapshotRecord snapshot) =>
        snapshot.Journal is { } journal ? snapshot.Layers.Append(journal) : snapshot.Layers;

    /// <summary>Makes another record for the same layers, so that either can be removed.</summary>
    public static SnapshotRecord Share(SnapshotRecord snapshot, string id, bool isAutomatic)
    {
        SnapshotRecord shared = snapshot.Clone();
        shared.Info.Id = id;
        shared.Info.Name = "";
        shared.Info.IsAutomatic = isAutomatic;
        shared.Info.IsUndo = false;
        shared.IsPart = false;
        shared.VolumeNodeId = "";
        shared.PreviousId = "";
        shared.CopyError = "";
        shared.ExpiresAt = null;
        return shared;
    }

    /// <summary>Stores a record. Its kind must exist, unless the transaction belongs to the feature that owns it.</summary>
    public static void Save(IStoreTransaction tx, SnapshotRecord snapshot)
    {
        string key = GetKey(snapshot.Info.Id);
        if (tx.Get<Resource>(key) is { } stored)
        {
            tx.Update(stored.WithPayload(Payloads.Pack(snapshot)));
            return;
        }

        tx.Create(
            new Resource
            {
                Id = key,
                Kind = Kind,
                Annotations = new Annotations { Name = key },
                Payload = Payloads.Pack(snapshot),
            }
        );
    }

    /// <summary>Changes a record, if it still exists.</summary>
    public static void Update(IStoreTransaction tx, string id, Action<SnapshotRecord> change)
    {
        if (Find(tx, id) is not { } snapshot)
        {
            return;
        }

        SnapshotRecord changed = snapshot.Clone();
        change(changed);
        if (!changed.Equals(snapshot))
        {
            Save(tx, changed);
        }
    }

    public static void Remove(IStoreTransaction tx, string id)
    {
        if (tx.Get<Resource>(GetKey(id)) is { Kind: Kind })
        {
            tx.Remove<Resource>(GetKey(id));
        }
    }

    private static string GetKey(string id) => "snapshot-" + id;
}
