// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Store;
using Swarm.Store.Internal;
using Extension = Swarm.Api.Objects.Extension;

namespace Swarm.Manager;

/// <summary>
/// Writes cluster state as a <c>docker.swarmkit.v1.Snapshot</c> message. Streaming one object at a time avoids protobuf's 2 GiB message
/// limit and needs only enough memory for the largest object.
/// </summary>
internal static class SnapshotWriter
{
    private const int MaxHeaderBytes = 11;

    /// <summary>Writes a snapshot.</summary>
    /// <param name="content">The stream to write to.</param>
    /// <param name="membership">The members of the Raft group.</param>
    /// <param name="state">The state to write.</param>
    /// <param name="cancellationToken">Cancels the write. Checked between objects.</param>
    /// <exception cref="InvalidOperationException">An object was modified concurrently, so the output is invalid.</exception>
    public static void Write(Stream content, ClusterSnapshot membership, IStoreReader state, CancellationToken cancellationToken = default)
    {
        var writer = new EntryWriter();

        // The objects are prefixed with their total length, so compute it first.
        long length = 0;
        foreach (SnapshotField field in SnapshotFields.All)
        {
            foreach (IStoreObject o in field.GetObjects(state))
            {
                cancellationToken.ThrowIfCancellationRequested();
                length += EntryActions.SizeOfField(writer.SizeOf(o));
            }
        }

        byte[] buffer = new byte[64 * 1024];
        WriteMessage(content, writer, ref buffer, Snapshot.MembershipFieldNumber, membership);
        content.Write(buffer, 0, EntryWriter.WriteHeader(buffer, Snapshot.StoreFieldNumber, length));
        long written = 0;
        foreach (SnapshotField field in SnapshotFields.All)
        {
            foreach (IStoreObject o in field.GetObjects(state))
            {
                cancellationToken.ThrowIfCancellationRequested();
                written += WriteMessage(content, writer, ref buffer, field.Number, o);
            }
        }

        // A wrong length makes the snapshot unreadable. Throw so that the caller doesn't delete the log.
        if (written != length)
        {
            throw new InvalidOperationException(
                $"the snapshot's objects total {written} bytes instead of {length}: an object was modified concurrently"
            );
        }
    }

    private static int WriteMessage(Stream content, EntryWriter writer, ref byte[] buffer, int field, IMessage message)
    {
        int size = writer.SizeOf(message);
        if (buffer.Length - MaxHeaderBytes < size)
        {
            buffer = new byte[size + MaxHeaderBytes];
        }

        int head = EntryWriter.WriteHeader(buffer, field, size);
        writer.Write(message, buffer.AsSpan(head, size));
        content.Write(buffer, 0, head + size);
        return head + size;
    }
}

/// <summary>The fields of <c>StoreSnapshot</c>, ordered by number. Each holds all objects of one kind.</summary>
internal static class SnapshotFields
{
    public static readonly IReadOnlyList<SnapshotField> All =
    [
        new(StoreSnapshot.NodesFieldNumber, Node.Parser, static state => state.All<Node>()),
        new(StoreSnapshot.ServicesFieldNumber, Service.Parser, static state => state.All<Service>()),
        new(StoreSnapshot.NetworksFieldNumber, Network.Parser, static state => state.All<Network>()),
        new(StoreSnapshot.TasksFieldNumber, ClusterTask.Parser, static state => state.All<ClusterTask>()),
        new(StoreSnapshot.ClustersFieldNumber, Cluster.Parser, static state => state.All<Cluster>()),
        new(StoreSnapshot.SecretsFieldNumber, Secret.Parser, static state => state.All<Secret>()),
        new(StoreSnapshot.ResourcesFieldNumber, Resource.Parser, static state => state.All<Resource>()),
        new(StoreSnapshot.ExtensionsFieldNumber, Extension.Parser, static state => state.All<Extension>()),
        new(StoreSnapshot.ConfigsFieldNumber, Config.Parser, static state => state.All<Config>()),
        new(StoreSnapshot.VolumesFieldNumber, Volume.Parser, static state => state.All<Volume>()),
    ];

    /// <summary>Finds a field by number, or returns null if it was added in a newer version.</summary>
    public static SnapshotField? Find(int number) => number >= 1 && number <= All.Count ? All[number - 1] : null;
}

/// <summary>One field of <c>StoreSnapshot</c>.</summary>
/// <param name="Number">The field number.</param>
/// <param name="Parser">Reads one object.</param>
/// <param name="GetObjects">Gets all objects of this kind from the store.</param>
internal sealed record SnapshotField(int Number, MessageParser Parser, Func<IStoreReader, IEnumerable<IStoreObject>> GetObjects);
